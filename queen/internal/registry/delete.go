package registry

import (
	"context"
	"fmt"
	"slices"

	"queenmq/queen/access"
	"queenmq/store"
)

// Delete deletes a version, or with the number 0 the whole subject and its settings. It returns the deleted versions.
// A permanent deletion must follow a soft one.
func (c Caller) Delete(ctx context.Context, subject string, number int32, permanent bool) (deleted []Entry, err error) {
	if err := c.require(access.Delete, subject); err != nil {
		return nil, err
	}
	err = c.change(ctx, subject, func(state *subjectState) error {
		all, err := c.Versions(ctx, subject, true)
		if err != nil {
			return err
		}
		deleted, err = deletable(all, number, permanent)
		if err != nil {
			return err
		}
		if err := state.requireWritable(); err != nil {
			return err
		}
		if number == 0 {
			state.Own = Settings{}
		}
		change, first, last := state.newChange(), deleted[0].Number, deleted[len(deleted)-1].Number
		result, err := c.write(ctx, func() (store.SubjectChanged, error) { return c.db.DeleteSchemas(ctx, change, first, last, permanent) })
		if result.Status == "referenced" {
			return c.referenced(ctx, subject, result.ID, permanent)
		}
		if err == nil {
			c.logChange("deleted schemas", subject, "first_version", first, "last_version", last, "permanent", permanent)
		}
		return err
	})
	return deleted, err
}

// deletable selects the versions that Delete applies to. Neither all nor the result is empty.
func deletable(all []Entry, number int32, permanent bool) ([]Entry, error) {
	what, again, tooEarly := fmt.Sprintf("Subject '%s'", all[0].Subject), CodeSubjectDeleted, CodeSubjectNotDeleted
	live := func() []Entry { return slices.DeleteFunc(slices.Clone(all), func(e Entry) bool { return e.Deleted }) }
	if number == Latest {
		number = all[len(all)-1].Number
		if live := live(); !permanent && len(live) > 0 {
			number = live[len(live)-1].Number
		}
	}
	if number != 0 {
		what, again, tooEarly = fmt.Sprintf("%s Version %d", what, number), CodeVersionDeleted, CodeVersionNotDeleted
		all = slices.DeleteFunc(all, func(e Entry) bool { return e.Number != number })
	}
	switch live := live(); {
	case len(all) == 0:
		return nil, noVersion(number)
	case permanent && len(live) > 0:
		return nil, Refuse(tooEarly, "%s must be soft-deleted before it is deleted permanently", what)
	case permanent:
		return all, nil
	case len(live) == 0:
		return nil, Refuse(again, "%s was soft deleted already; only a permanent deletion remains", what)
	default:
		return live, nil
	}
}

// referenced names the schema that prevents a deletion, and its subject if the caller may read that.
func (c Caller) referenced(ctx context.Context, subject string, id int32, permanent bool) error {
	user, how := fmt.Sprint("the schema ", id), ""
	entries, _ := c.VersionsOfSchema(ctx, id)
	if i := slices.IndexFunc(entries, func(e Entry) bool { return permanent || !e.Deleted }); i >= 0 {
		user = fmt.Sprintf("version %d of %q", entries[i].Number, entries[i].Subject)
	}
	if permanent {
		how = " permanently"
	}
	return Refuse(CodeReferenced, "%s refers to %q; first delete that schema%s", user, subject, how)
}
