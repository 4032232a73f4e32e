package schemaimport

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"

	"github.com/google/uuid"

	"queenmq/cmd/queen/internal/schemaclient"
)

const excludeFix = "leave the subject out with --exclude-subjects"

// check finds all conflicts, within the source and with the target, and sorts the versions for writing.
func (r *run) check(ctx context.Context) error {
	slices.SortFunc(r.versions, func(a, b *version) int { return compareKeys(a.Key, b.Key) })
	owners, subjects := map[string]*version{}, map[string]bool{}
	for _, v := range r.versions {
		subjects[v.Subject] = true
		if problem := cmp.Or(r.collectNeeds(v, []*version{v}), v.claimIdentity(owners)); problem != "" {
			v.conflict = problem + "; " + excludeFix
		}
	}
	r.result.Subjects, r.result.Versions = len(subjects), len(r.versions)
	conflicts, err := mapWithProgress(ctx, r, "versions checked", r.versions, r.dryRun)
	if err != nil {
		return err
	}
	for i, v := range r.versions {
		v.conflict = conflicts[i]
	}
	for _, v := range r.versions {
		r.record(v)
	}
	slices.SortStableFunc(r.versions, func(a, b *version) int { return cmp.Compare(a.rank(), b.rank()) })
	return nil
}

// rank orders the writes. A version needs more versions than each of its references does. A renumbered
// version comes last, so that it does not take the number of another.
func (v *version) rank() int {
	if v.renumbered {
		return math.MaxInt
	}
	return len(v.needs)
}

// collectNeeds adds to v.needs the references of the last version in a chain that starts at v. It returns a problem, or "".
func (r *run) collectNeeds(v *version, chain []*version) string {
	for _, ref := range chain[len(chain)-1].References {
		needed := r.byKey[ref.Key]
		switch {
		case inContext(ref.Subject):
			return "it refers to " + describe(ref.Key) + ", and Queen has no contexts"
		case needed == nil:
			return "it refers to " + describe(ref.Key) + ", which the source does not have"
		case slices.Contains(v.needs, needed):
			continue
		case slices.Contains(chain, needed):
			return "its references form a cycle through " + describe(ref.Key)
		case len(v.needs)+len(chain) > schemaclient.ReferencesMax:
			return fmt.Sprintf("it has more than %d direct and indirect references", schemaclient.ReferencesMax)
		}
		if problem := r.collectNeeds(v, append(chain, needed)); problem != "" {
			return problem
		}
		v.needs = append(v.needs, needed)
	}
	return ""
}

// claimIdentity records v's id and GUID in owners. It returns a problem if another schema has one of them.
func (v *version) claimIdentity(owners map[string]*version) string {
	names := []string{fmt.Sprint("id ", v.ID)}
	// Queen's own GUIDs have version 8, and are the same for all spellings of a schema.
	if guid, err := uuid.Parse(v.GUID); err == nil && guid.Version() != 8 {
		names = append(names, "GUID "+guid.String())
	}
	for _, name := range names {
		owner := cmp.Or(owners[name], v)
		owners[name] = owner
		if !reflect.DeepEqual(owner.Schema, v.Schema) || owner.GUID != v.GUID && owner.GUID != "" && v.GUID != "" {
			return fmt.Sprintf("the source also uses its %s for another schema, %s", name, describe(owner.Key))
		}
	}
	return ""
}

// dryRun asks the target what importing v would do, and returns the conflict if there is one.
func (r *run) dryRun(ctx context.Context, v *version) (conflict string, err error) {
	if v.conflict != "" {
		return v.conflict, nil
	}
	v.changed, err = r.send(ctx, v, true)
	if taken := err; schemaclient.HasCode(taken, schemaclient.CodeIDMismatch) {
		v.renumbered = true
		v.changed, err = r.send(ctx, v, true)
		if v.changed && !r.Renumber {
			conflict = taken.Error() + "; add --renumber to make the source's id readable as well"
		}
	}
	if schemaclient.HasStatus(err, http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity) {
		return err.Error(), nil
	}
	return conflict, err
}

// record adds a checked version to the result. Its dry run assumed that all its references are imported as they are.
func (r *run) record(v *version) {
	if v.unparsed != "" && v.changed {
		r.warn(v.Key, "it is copied as it is, so clients can fetch it, but Queen cannot compare it, and may fail to decode its records. %s", v.unparsed)
	}
	switch i := slices.IndexFunc(v.needs, func(needed *version) bool { return needed.conflict != "" || needed.renumbered }); {
	case i >= 0 && v.needs[i].renumbered:
		r.refuse(v.Key, "it refers to "+describe(v.needs[i].Key)+", which has another id here; delete that version here permanently, or "+excludeFix)
	case v.conflict != "":
		r.refuse(v.Key, v.conflict)
	case i >= 0:
		r.refuse(v.Key, "it refers to "+describe(v.needs[i].Key)+", which has a conflict")
	case !v.changed:
		r.result.Unchanged++
	case v.renumbered:
		r.warn(v.Key, "its number is taken here, so the id %d becomes a soft-deleted version with a new number", v.ID)
	}
}
