package registry

import (
	"context"
	"fmt"
	"strings"

	"queenmq/queen/internal/registry/format"
)

// Check lists the reasons why a schema is not compatible with a version of a subject. With the number 0, it lists those
// for which Register would refuse it. The schema may refer to pending versions, which are not stored yet.
func (c Caller) Check(ctx context.Context, subject string, number int32, schema Schema, pending []Version) ([]string, error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	state, err := c.state(ctx, subject)
	if err != nil {
		return nil, err
	}
	l, err := c.assume(ctx, pending)
	if err != nil {
		return nil, err
	}
	proposed, existing, err := l.propose(ctx, subject, schema)
	if err != nil || number == 0 && existing != nil {
		return nil, err
	}
	var only *Version
	if number != 0 {
		only, err = c.findVersion(ctx, subject, number, false)
	}
	if err != nil {
		return nil, err
	}
	if only == nil && number > 0 { // with Latest, the first schema of a subject is compatible
		return nil, noVersion(number)
	}
	return c.compare(ctx, state, proposed, only)
}

// compare returns the problems of a schema with the newest version that it conflicts with. Unless only is set, the
// subject's settings choose the versions.
func (c Caller) compare(ctx context.Context, state *subjectState, proposed *candidate, only *Version) ([]string, error) {
	settings := state.effective()
	direction, transitive := strings.CutSuffix(settings.Level, "_TRANSITIVE")
	if direction == "NONE" {
		return nil, nil
	}
	check := &format.Check{Lenient: settings.Policy == "LENIENT"}
	visit := func(old *Version) (stop bool, err error) {
		if key := settings.Group; key != "" && old.Metadata.property(key) != proposed.Metadata.property(key) {
			return false, nil
		}
		err = c.compareWith(ctx, old, proposed, direction, check)
		return !transitive || len(check.Problems) > 0 || check.Exhausted(), err
	}
	var err error
	old := only
	if only != nil {
		_, err = visit(only)
	} else {
		old, err = c.findNewest(ctx, state.name, false, visit)
	}
	if err != nil {
		return nil, err
	}
	if check.Exhausted() {
		return nil, Refuse(CodeTooLarge, "the change cannot be judged within %d steps; simplify the schema, delete old versions, or lower the compatibility level of %q", format.StepsMax, state.name)
	}
	var problems []string
	for _, p := range check.Problems {
		problems = append(problems, fmt.Sprintf("%v (%s, against version %d).", p, settings.Level, old.Number))
	}
	return problems, nil
}

// compareWith checks a schema against one version. direction is BACKWARD, FORWARD or FULL.
func (c Caller) compareWith(ctx context.Context, old *Version, proposed *candidate, direction string, check *format.Check) error {
	if old.Type != proposed.Type {
		check.Report("schemaType", "the type changes from "+old.Type+" to "+proposed.Type, "use a new subject, or set the compatibility level NONE")
		return nil
	}
	stored, err := loader{Caller: c}.load(ctx, old.Schema, true) // as the caller, because problems quote the references
	if err != nil || !check.Spend(stored.steps()+proposed.steps()) {
		return err
	}
	limit, err := c.parseSlots(stored.bytes + proposed.bytes)
	if err != nil {
		return err
	}
	return limit.run(ctx, func() error {
		before, unparsed := stored.parse()
		if unparsed != nil { // it was imported as it is
			check.Report("schema", "that version cannot be compared. "+unparsed.Error(), "set the compatibility level NONE for this change, or soft-delete that version")
			return nil //nolint:nilerr // it is reported as a problem
		}
		after, err := proposed.parse()
		if err != nil {
			return err
		}
		if direction != "FORWARD" {
			check.Forward = false
			after.Reads(before, check)
		}
		if direction != "BACKWARD" {
			check.Forward = true
			before.Reads(after, check)
		}
		return nil
	})
}
