package tiers

import (
	"regexp"
	"slices"
	"strings"
)

// Step is one call of go test.
type Step struct {
	Tests []Test
	Tags  string
	Race  bool
	Env   []string // in addition to the caller's
}

// QuickSteps returns the steps of make test.
func QuickSteps(all []Test) []Step {
	return []Step{{Tests: where(all, func(t Test) bool { return t.Tier == Quick })}}
}

// GateSteps returns the steps that every gate runs after make test. None passes -short, which would make
// rapid run a tenth of each model test.
func GateSteps(all []Test) []Step {
	return []Step{
		{Tests: where(all, func(t Test) bool { return t.Tier == Gate && !t.racedInGate() }), Tags: checkTags, Env: []string{newestReleaseOnly}},
		{Tests: where(all, Test.racedInGate), Tags: checkTags, Race: true},
	}
}

// ShareSteps returns the steps of a share, from 1 to Shares. Together with the steps of every gate, the shares
// run all that CheckSteps run.
func ShareSteps(all []Test, number int) []Step {
	return CheckSteps(where(all, func(t Test) bool { return t.share() == number && !t.completeInGate() }))
}

// CheckSteps returns steps that run each test once, with the race detector where that applies.
func CheckSteps(all []Test) []Step {
	return []Step{
		{Tests: where(all, func(t Test) bool { return t.Tier <= Rotating && !t.raced() }), Tags: checkTags},
		{Tests: where(all, func(t Test) bool { return t.Tier <= Rotating && t.raced() }), Tags: checkTags, Race: true},
	}
}

// FuzzTargets returns the tests that go test -fuzz can run.
func FuzzTargets(all []Test) []Test {
	return where(all, func(t Test) bool { return strings.HasPrefix(t.Name, "Fuzz") })
}

func where(tests []Test, keep func(Test) bool) []Test {
	return slices.DeleteFunc(slices.Clone(tests), func(t Test) bool { return !keep(t) })
}

func (t Test) raced() bool {
	return Matches(racedPackages, t.Package) && t.Package != "store" && !t.noRace && t.CompiledWith(checkTags+",race")
}

func (t Test) racedInGate() bool {
	return t.Tier <= Gate && t.raced() && Matches(sharingPackages, t.Package)
}

// completeInGate reports whether every gate runs the test as make check does.
func (t Test) completeInGate() bool {
	return t.racedInGate() || t.Tier <= Gate && !t.raced() && t.Package != upgradePackage
}

// share returns the first share that lists the test's package, or 0.
func (t Test) share() int {
	return 1 + slices.IndexFunc(shares[:], func(s share) bool { return Matches(s.packages, t.Package) })
}

// Packages returns the packages of the step's tests. The slowest come first, so that they do not run alone at the end.
func (s Step) Packages() (packages []string) {
	for _, t := range s.Tests {
		packages = append(packages, t.Package)
	}
	slices.Sort(packages)
	packages = slices.Compact(packages)
	slices.SortStableFunc(packages, func(a, b string) int { return slices.Index(slowPackages, b) - slices.Index(slowPackages, a) })
	return packages
}

// Args returns the arguments of go test. all has the tests of the repository.
func (s Step) Args(all []Test) (args []string) {
	if s.Race {
		args = append(args, "-race")
	}
	args = append(args, "-tags="+s.Tags)
	packages, wanted, names := s.Packages(), map[string]bool{}, map[bool][]string{}
	for _, t := range s.Tests {
		wanted[t.Name] = true
	}
	for _, t := range all {
		if slices.Contains(packages, t.Package) && t.CompiledWith(s.Tags) {
			names[wanted[t.Name]] = append(names[wanted[t.Name]], regexp.QuoteMeta(t.Name))
		}
	}
	// The shorter list keeps the argument within the system's limit. Either way, a test also runs if
	// its namesake in another package does.
	if run, skip := names[true], names[false]; len(run) <= len(skip) {
		args = append(args, "-run=^("+strings.Join(run, "|")+")$")
	} else {
		args = append(args, "-skip=^("+strings.Join(skip, "|")+")$")
	}
	for _, p := range packages {
		args = append(args, "./"+p)
	}
	return args
}
