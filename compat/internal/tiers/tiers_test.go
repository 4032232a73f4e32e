package tiers

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const root = "../../.."

// goTest is what the arguments of go test select.
type goTest struct {
	packages  []string
	tags      string
	env       []string
	race      bool
	run, skip *regexp.Regexp
}

func parseGoTest(args []string) goTest {
	call := goTest{run: regexp.MustCompile(""), skip: regexp.MustCompile("^$")}
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if !joined && i+1 < len(args) {
			value = strings.Trim(args[i+1], "'")
		}
		switch flag {
		case "-race":
			call.race = true
		case "-short":
			return goTest{} // it shortens the model tests, so such a call counts for no tier
		case "-tags":
			call.tags = value
		case "-run":
			topLevel, _, _ := strings.Cut(value, "/")
			call.run = regexp.MustCompile(topLevel)
		case "-skip":
			call.skip = regexp.MustCompile(value)
		default:
			if strings.HasPrefix(arg, "./") {
				call.packages = append(call.packages, arg)
			}
		}
	}
	if call.race {
		call.tags += ",race"
	}
	return call
}

func (c goTest) runs(t Test) bool {
	return Matches(c.packages, t.Package) && t.CompiledWith(c.tags) && c.run.MatchString(t.Name) && !c.skip.MatchString(t.Name)
}

func callsOf(all []Test, steps ...Step) (calls []goTest) {
	for _, s := range steps {
		call := parseGoTest(s.Args(all))
		call.env = s.Env
		calls = append(calls, call)
	}
	return calls
}

func load(t *testing.T) []Test {
	t.Helper()
	all, err := Load(os.DirFS(root))
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 2000 {
		t.Fatalf("found only %d tests", len(all))
	}
	return all
}

func TestEveryTestRunsInItsTier(t *testing.T) {
	t.Parallel()
	all := load(t)
	quick, check := callsOf(all, QuickSteps(all)...), callsOf(all, CheckSteps(all)...)
	gate := slices.Concat(quick, callsOf(all, GateSteps(all)...))
	anyGate := slices.Clone(gate)
	for share := range Shares {
		steps := ShareSteps(all, share+1)
		if len(steps[0].Tests)+len(steps[1].Tests)+len(MakeArgs(share+1)) == 0 {
			t.Errorf("share %d is empty", share+1)
		}
		anyGate = append(anyGate, callsOf(all, steps...)...)
	}
	for _, test := range where(all, func(t Test) bool { return t.Tier <= Rotating }) {
		runs := func(c goTest) bool { return c.runs(test) }
		runsFully := func(c goTest) bool {
			return c.runs(test) && (c.race || !test.raced()) && (test.Package != upgradePackage || !slices.Contains(c.env, newestReleaseOnly))
		}
		switch {
		case test.Tier == Quick && !slices.ContainsFunc(quick, runs):
			t.Errorf("%s %s: make test does not run it", test.Package, test.Name)
		case test.Tier == Gate && !slices.ContainsFunc(gate, runs):
			t.Errorf("%s %s: the gate does not run it", test.Package, test.Name)
		case !slices.ContainsFunc(check, runsFully):
			t.Errorf("%s %s: make check does not run it", test.Package, test.Name)
		case !slices.ContainsFunc(anyGate, runsFully):
			t.Errorf("%s %s is in no share: add its package to one in packages.go", test.Package, test.Name)
		}
	}
}

// The tests of these nested modules are started by the given files.
var nestedModules = map[string]string{"compat/report": ".ci/lint", "compat/manual/tracing": "compat/manual/tracing_test.go"}

func TestEveryOtherTestHasAMakeTarget(t *testing.T) {
	t.Parallel()
	dryRun := exec.CommandContext(t.Context(), "make", "-n", "manual-test", "compat-kafka", "migrate-test", "clients", "client-faults",
		"install-test", "helm-test", "deploy-test", "cluster-test", "faults", "soak")
	dryRun.Dir, dryRun.Env = root, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + os.Getenv("HOME")} // without the variables of an outer make
	out, err := dryRun.Output()
	if err != nil {
		t.Fatal("make -n:", err)
	}
	var calls []goTest
	for _, m := range regexp.MustCompile(`\bgo test ([^;\n]*)`).FindAllStringSubmatch(string(out), -1) {
		calls = append(calls, parseGoTest(strings.Fields(m[1])))
	}
	for _, test := range where(load(t), func(t Test) bool { return t.Tier == Target }) {
		isMeasurement := test.CompiledWith("bench,clients") && !test.CompiledWith("clients")
		if starter := nestedModules[test.Package]; starter != "" {
			if text, err := os.ReadFile(root + "/" + starter); err != nil || !regexp.MustCompile(`test"?,? "?-C`).Match(text) {
				t.Errorf("%s does not run the tests of %s: %v", starter, test.Package, err)
			}
		} else if !isMeasurement && !slices.ContainsFunc(calls, func(c goTest) bool { return c.runs(test) }) {
			t.Errorf("%s %s is in no tier: use a build tag that docs/contributing/README.md lists, or run it from a Make target that this test names", test.Package, test.Name)
		}
	}
}

func TestTagsAndDirectivesGiveTheTier(t *testing.T) {
	t.Parallel()
	const test = "func TestA(*testing.T) {}"
	tierOf := func(source string) ([]Test, error) {
		return Load(fstest.MapFS{"p/a_test.go": {Data: []byte(source)}})
	}
	for source, want := range map[string]Tier{
		"package p\n" + test:                                       Quick,
		"//go:build !race\n\npackage p\n" + test:                   Quick,
		"//go:build long && linux\n\npackage p\n" + test:           Rotating,
		"//go:build soak && long\n\npackage p\n" + test:            Target,
		"package p\n// Why.\n//\n//tier:rotating\n" + test:         Rotating,
		"//go:build external\n\npackage p\n//tier:gate\n" + test:   Gate,
		"package p\n//tier:norace\n" + test + "\nfunc Testify(){}": Quick,
	} {
		if got, err := tierOf(source); err != nil || len(got) != 1 || got[0].Tier != want {
			t.Errorf("%q: got %v, %v; want tier %d", source, got, err, want)
		}
	}
	inGatePackage, err := Load(fstest.MapFS{gatePackages[0] + "/a_test.go": {Data: []byte("package p\n" + test)}})
	if err != nil || inGatePackage[0].Tier != Gate {
		t.Errorf("a test in %s: got %v, %v; want the gate", gatePackages[0], inGatePackage, err)
	}
	for source, want := range map[string]string{
		"package p\n//tier:slow\n" + test:                    "is unknown",
		"package p\n//tier:gate\n\n" + test:                  "must be in the comment of a test",
		"//go:build soak\n\npackage p\n//tier:gate\n" + test: "has no effect",
	} {
		if _, err := tierOf(source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error with %q", source, err, want)
		}
	}
}
