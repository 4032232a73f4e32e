// Package schemaimport copies another schema registry to Queen, with its ids, versions and configs. It reads
// the source, checks everything, and writes only if there is no conflict. It keeps no state, so a run can be repeated.
package schemaimport

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"queenmq/cmd/queen/internal/schemaclient"
)

// Config describes an import.
type Config struct {
	Source, Target *schemaclient.Client
	// Select returns the subjects to copy. The versions that they refer to are copied too.
	Select func(subjects []string) ([]string, error)

	DryRun          bool
	ReuseDeletedIDs bool
	// Renumber stores a version whose number has another id at the target as a new, soft-deleted version.
	Renumber bool
	// OverwriteConfigs replaces the fields of configs that are already set at the target.
	OverwriteConfigs bool

	// Progress is called by one goroutine at a time.
	Progress func(step string, done, total int)
}

// Result says what an import has changed, or what a dry run would change.
type Result struct {
	DryRun    bool `json:"dryRun"`
	Subjects  int  `json:"subjects"`
	Versions  int  `json:"versions"`
	Imported  int  `json:"imported"`
	Unchanged int  `json:"unchanged"`
	Configs   int  `json:"configs"`
	// Conflicts prevent all changes.
	Conflicts []Finding `json:"conflicts"`
	// Warnings name what is not copied, or not exactly.
	Warnings []Finding `json:"warnings"`
}

// Finding is a remark on a version, a subject, or the whole registry.
type Finding struct {
	schemaclient.Key
	Message string `json:"message"`
}

// String implements fmt.Stringer.
func (f Finding) String() string {
	if f.Subject == schemaclient.Global {
		return f.Message
	}
	return describe(f.Key) + ": " + f.Message
}

func describe(k schemaclient.Key) string {
	if k.Number == 0 {
		return fmt.Sprintf("%.200q", k.Subject)
	}
	return fmt.Sprintf("%.200q version %d", k.Subject, k.Number)
}

func compareKeys(a, b schemaclient.Key) int {
	return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
}

// version is a version of the source, with the result of its check.
type version struct {
	schemaclient.Version
	needs      []*version // the direct and indirect references, each after those that it refers to
	conflict   string
	changed    bool
	renumbered bool
	stillLive  bool   // soft-deleted at the source, but not at the target
	unparsed   string // why the target cannot parse it
}

// run is the state of one import.
type run struct {
	Config
	subjects []string                      // the selected ones
	versions []*version                    // after check, in the order of writing
	byKey    map[schemaclient.Key]*version // nil for a version that the source does not have
	configs  []configChange
	partial  bool // not all subjects are selected

	mu        sync.Mutex // guards the fields below, and calls of Progress
	result    Result
	heldBytes int
}

// Run imports a registry. Conflicts are part of the result, and not an error. After an error, the result counts what was written.
func Run(ctx context.Context, cfg Config) (Result, error) {
	r := &run{Config: cfg, byKey: map[schemaclient.Key]*version{}, result: Result{DryRun: cfg.DryRun, Conflicts: []Finding{}, Warnings: []Finding{}}}
	for _, step := range []func(context.Context) error{r.read, r.check, r.planConfigs, r.write, r.copyDeletions} {
		if err := step(ctx); err != nil {
			return r.result, err
		}
	}
	for _, findings := range [][]Finding{r.result.Conflicts, r.result.Warnings} {
		slices.SortStableFunc(findings, func(a, b Finding) int { return compareKeys(a.Key, b.Key) })
	}
	return r.result, nil
}

func (r *run) warn(key schemaclient.Key, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Warnings = append(r.result.Warnings, Finding{key, fmt.Sprintf(format, args...)})
}

func (r *run) refuse(key schemaclient.Key, message string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Conflicts = append(r.result.Conflicts, Finding{key, message})
}

// mapWithProgress is schemaclient.Map for a step of the import.
func mapWithProgress[T, R any](ctx context.Context, r *run, step string, items []T, request func(context.Context, T) (R, error)) ([]R, error) {
	done := 0
	return schemaclient.Map(ctx, items, func(ctx context.Context, item T) (R, error) {
		result, err := request(ctx, item)
		r.mu.Lock()
		defer r.mu.Unlock()
		done++
		r.Progress(step, done, len(items))
		return result, err
	})
}

func (r *run) write(ctx context.Context) error {
	if len(r.result.Conflicts) > 0 {
		return nil
	}
	changed := slices.DeleteFunc(slices.Clone(r.versions), func(v *version) bool { return !v.changed })
	if r.DryRun {
		r.result.Imported, r.result.Configs = len(changed), len(r.configs)
		return nil
	}
	if err := r.Target.Do(ctx, http.MethodPost, "/import", nil, nil); err != nil { // moves new ids away from the source's
		return err
	}
	for _, v := range changed {
		if _, err := r.send(ctx, v, false); err != nil {
			return fmt.Errorf("%s: %w", describe(v.Key), err)
		}
		r.result.Imported++
		r.Progress("versions imported", r.result.Imported, len(changed))
	}
	for _, change := range r.configs {
		if err := r.Target.Do(ctx, http.MethodPut, schemaclient.Path("config", change.subject), change.fields, nil); err != nil {
			return err
		}
		r.result.Configs++
		r.Progress("configs imported", r.result.Configs, len(r.configs))
	}
	return nil
}

// copyDeletions soft-deletes the versions that the source has withdrawn since an earlier import. It spares a subject that
// the source has deleted as a whole, which is how a team cleans up after its application has moved.
func (r *run) copyDeletions(ctx context.Context) error {
	inUse := map[string]bool{}
	for _, v := range r.versions {
		inUse[v.Subject] = inUse[v.Subject] || !v.Deleted
	}
	for _, v := range slices.Backward(r.versions) {
		if !v.stillLive || len(r.result.Conflicts) > 0 {
			continue
		}
		if slices.ContainsFunc(r.versions, func(o *version) bool { return o.renumbered && !o.Deleted && o.Subject == v.Subject && o.ID == v.ID }) {
			continue // the source has registered it again, and only this version has it here
		}
		outcome := "so the import soft-deletes it here too"
		if !inUse[v.Subject] {
			outcome = "but stays here, because applications may have moved; remove it with queen schema delete"
		} else if !r.DryRun {
			err := r.Target.Do(ctx, http.MethodDelete, v.Path(), nil, nil)
			if schemaclient.HasStatus(err, http.StatusForbidden, http.StatusUnprocessableEntity) {
				outcome = "but stays here: " + err.Error()
			} else if err != nil && !schemaclient.IsMissing(err) {
				return err
			}
		}
		r.warn(v.Key, "it is deleted at the source, %s", outcome)
	}
	return nil
}

// send imports a version, and reports whether that changes the target.
func (r *run) send(ctx context.Context, v *version, dryRun bool) (bool, error) {
	request := struct {
		schemaclient.Version
		DryRun  bool                   `json:"dryRun"`
		Reuse   bool                   `json:"reuseDeletedIds"`
		Pending []schemaclient.Version `json:"pending"`
	}{Version: v.Version, DryRun: dryRun, Reuse: r.ReuseDeletedIDs}
	if v.renumbered {
		request.Number, request.Deleted = 0, true
	}
	if dryRun {
		for _, needed := range v.needs {
			request.Pending = append(request.Pending, needed.Version)
		}
	}
	var response struct {
		Changed, StillLive bool
		Unparsed           string
	}
	err := r.Target.Do(ctx, http.MethodPost, schemaclient.Path("subjects", v.Subject, "import"), request, &response)
	if dryRun {
		v.stillLive, v.unparsed = response.StillLive && !v.renumbered, response.Unparsed
	}
	return response.Changed, err
}
