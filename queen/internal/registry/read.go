package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/internal/registry/format"
	"queenmq/store"
)

const (
	subjectsPerCall = 1000
	// EntriesPerCall limits the entries that callers pass to VersionsOf and Reader. That many small schemas
	// take no more memory than the largest one.
	EntriesPerCall = 100
	smallBytesMax  = format.BytesMax / EntriesPerCall
)

// readEntries is read for a list of versions.
func (s *Service) readEntries(ctx context.Context, query func() ([]store.SubjectVersion, error)) ([]Entry, error) {
	rows, err := read(ctx, s, query)
	entries := make([]Entry, len(rows))
	for i, row := range rows {
		entries[i] = Entry(row)
	}
	return entries, err
}

// readVersion is read for one version. It returns nil if there is none.
func (s *Service) readVersion(ctx context.Context, query func() (*store.StoredSchema, error)) (*Version, error) {
	row, err := read(ctx, s, query)
	if row == nil {
		return nil, err
	}
	return decodeVersion(row)
}

func decodeVersion(row *store.StoredSchema) (*Version, error) {
	var stored document
	err := json.Unmarshal(row.Document, &stored)
	return &Version{Entry: Entry(row.SubjectVersion), GUID: row.GUID.String(), Schema: stored.Schema, fingerprint: row.Fingerprint, numbered: stored.Numbered}, err
}

// findVersion returns a version, or nil. number may be Latest, and deleted includes soft-deleted versions.
func (s *Service) findVersion(ctx context.Context, subject string, number int32, deleted bool) (*Version, error) {
	last := number
	if number == Latest {
		last = math.MaxInt32
	}
	return s.readVersion(ctx, func() (*store.StoredSchema, error) { return s.db.NewestVersion(ctx, subject, number, last, deleted) })
}

// findNewest passes a subject's versions to match, from the newest down. It returns the first that matches, or nil.
func (s *Service) findNewest(ctx context.Context, subject string, deleted bool, match func(*Version) (bool, error)) (*Version, error) {
	for last := int32(math.MaxInt32); ; {
		v, err := s.readVersion(ctx, func() (*store.StoredSchema, error) { return s.db.NewestVersion(ctx, subject, 1, last, deleted) })
		if err != nil || v == nil {
			return nil, err
		}
		if found, err := match(v); found || err != nil {
			return v, err
		}
		last = v.Number - 1
	}
}

// missing returns otherwise, unless the whole subject is missing.
func (s *Service) missing(ctx context.Context, subject string, deleted bool, otherwise error) error {
	latest, err := s.findVersion(ctx, subject, Latest, deleted)
	if err == nil && latest == nil {
		return noSubject(subject)
	}
	return cmp.Or(err, otherwise)
}

// Version returns a version of a subject. number may be Latest, and deleted includes soft-deleted versions.
func (c Caller) Version(ctx context.Context, subject string, number int32, deleted bool) (*Version, error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	v, err := c.findVersion(ctx, subject, number, deleted && number != Latest)
	if err == nil && v == nil && deleted && number == Latest { // serializers ask for both, and must not write with a deleted version
		v, err = c.findVersion(ctx, subject, Latest, true)
	}
	if err == nil && v == nil {
		err = c.missing(ctx, subject, deleted, noVersion(number))
	}
	return v, err
}

// VersionWith returns the newest version whose metadata has all the given properties. It prefers a live one.
func (c Caller) VersionWith(ctx context.Context, subject string, properties map[string]string, deleted bool) (*Version, error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	hasProperties := func(v *Version) (bool, error) {
		for key, value := range properties {
			if v.Metadata.property(key) != value {
				return false, nil
			}
		}
		return true, nil
	}
	v, err := c.findNewest(ctx, subject, false, hasProperties)
	if err == nil && v == nil && deleted { // as in Version; a soft-deleted one may also be a form of an older version
		v, err = c.findNewest(ctx, subject, true, hasProperties)
	}
	if err == nil && v == nil {
		err = c.missing(ctx, subject, deleted, Refuse(CodeNoSchema, "Schema not found: no version of %q has this metadata", subject))
	} else if err == nil {
		err = c.AwaitStandby(ctx)
	}
	return v, err
}

// Versions lists the versions of a subject, from the oldest up. It fails if there is none.
func (c Caller) Versions(ctx context.Context, subject string, deleted bool) ([]Entry, error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return nil, err
	}
	entries, err := c.readEntries(ctx, func() ([]store.SubjectVersion, error) { return c.db.VersionsOfSubjects(ctx, []string{subject}) })
	entries = slices.DeleteFunc(entries, func(e Entry) bool { return e.Deleted && !deleted })
	if err == nil && len(entries) == 0 {
		err = noSubject(subject)
	}
	return entries, err
}

// Subjects yields the latest version of each subject with a prefix that the caller may read, sorted by name. An entry is
// Deleted only if all versions are. An error ends the sequence.
func (c Caller) Subjects(ctx context.Context, prefix string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		for from := prefix; ; {
			page, err := c.readEntries(ctx, func() ([]store.SubjectVersion, error) { return c.db.SubjectsFrom(ctx, from, subjectsPerCall) })
			page = slices.DeleteFunc(page, func(e Entry) bool { return !strings.HasPrefix(e.Subject, prefix) })
			var visible []Entry
			if err == nil {
				visible, err = c.readable(ctx, page)
			}
			if err != nil {
				yield(Entry{}, err)
				return
			}
			for _, e := range visible {
				if !yield(e, nil) {
					return
				}
			}
			if len(page) < subjectsPerCall {
				return
			}
			from = page[len(page)-1].Subject + "\x01"
		}
	}
}

// VersionsOf lists all versions of entries that the caller got from Subjects, by subject and number, with one query.
func (c Caller) VersionsOf(ctx context.Context, entries []Entry) ([]Entry, error) {
	var subjects []string
	for _, e := range entries {
		subjects = append(subjects, e.Subject)
	}
	return c.readEntries(ctx, func() ([]store.SubjectVersion, error) { return c.db.VersionsOfSubjects(ctx, subjects) })
}

// Reader returns a function that reads any of the entries, which the caller got from Subjects or VersionsOf. Its first call
// reads all small schemas with one query. The large ones are read singly, which limits the memory.
func (c Caller) Reader(ctx context.Context, entries []Entry) func(Entry) (*Version, error) {
	small := sync.OnceValues(func() ([]store.StoredSchema, error) {
		var subjects []string
		var numbers []int32
		for _, e := range entries {
			subjects, numbers = append(subjects, e.Subject), append(numbers, e.Number)
		}
		return read(ctx, c.Service, func() ([]store.StoredSchema, error) { return c.db.SmallVersions(ctx, subjects, numbers, smallBytesMax) })
	})
	return func(e Entry) (*Version, error) {
		rows, err := small()
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(rows, func(row store.StoredSchema) bool { return row.Subject == e.Subject && row.Number == e.Number }); i >= 0 {
			return decodeVersion(&rows[i])
		}
		return c.Version(ctx, e.Subject, e.Number, true)
	}
}

// Summary is a version as a list shows it.
type Summary struct {
	Entry
	Type     string // empty if the schema was deleted meanwhile
	Level    string // the subject's compatibility level
	OwnLevel bool   // the level is not the global one
}

// Summarize describes entries that the caller got from Subjects or VersionsOfSchema, with one query.
func (c Caller) Summarize(ctx context.Context, entries []Entry) (summaries []Summary, _ error) {
	var subjects []string
	var ids []int32
	for _, e := range entries {
		subjects, ids = append(subjects, e.Subject), append(ids, e.ID)
	}
	rows, err := read(ctx, c.Service, func() ([]store.SubjectSummary, error) { return c.db.SubjectSummaries(ctx, subjects, ids) })
	for i, row := range rows {
		var state subjectState
		if err := state.decodeSettings(row.SubjectSettings); err != nil {
			return nil, err
		}
		summaries = append(summaries, Summary{entries[i], row.Type, state.effective().Level, state.Own.Level != ""})
	}
	return summaries, err
}

// SchemaByID returns a schema, without a subject or a version number. The caller must be allowed to read one of its subjects.
func (c Caller) SchemaByID(ctx context.Context, id int32) (*Version, error) {
	v, err := c.readVersion(ctx, func() (*store.StoredSchema, error) { return c.db.SchemaByID(ctx, id) })
	if err != nil || v == nil {
		return nil, cmp.Or(err, noSchema(id))
	}
	if !c.mayDescribe(v.Subject) {
		if _, err := c.VersionsOfSchema(ctx, id); err != nil {
			return nil, err
		}
	}
	v.Entry = Entry{ID: id}
	return v, nil
}

// takeStoredSchema gives a new version the spelling that its id was first stored with, which is the one that consumers get.
func (s *Service) takeStoredSchema(ctx context.Context, v *Version) error {
	stored, err := s.readVersion(ctx, func() (*store.StoredSchema, error) { return s.db.SchemaByID(ctx, v.ID) })
	if stored != nil {
		v.Schema = stored.Schema
	}
	return err
}

// requireUsableRules fails if a version has rules, and references that the caller neither sent nor may read. Java's
// serializers would fail to parse that version, and then write without its rules.
func (c Caller) requireUsableRules(ctx context.Context, v *Version, sent Schema) error {
	if len(v.RuleSet) == 0 || len(v.References) == len(sent.References) {
		return nil
	}
	_, err := c.Input(ctx, v.Schema)
	return err
}

// VersionsOfSchema lists the versions with a schema that the caller may read, including soft-deleted ones. It fails if there is none.
func (c Caller) VersionsOfSchema(ctx context.Context, id int32) ([]Entry, error) {
	entries, err := c.readEntries(ctx, func() ([]store.SubjectVersion, error) { return c.db.VersionsOfSchema(ctx, id) })
	if err != nil || len(entries) == 0 {
		return nil, cmp.Or(err, noSchema(id))
	}
	first := entries[0]
	entries, err = c.readable(ctx, entries)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, access.Redact(c.requireRead(ctx, first.Subject), fmt.Sprint("a topic whose subject has the schema ", id))
	}
	slices.SortFunc(entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Number, b.Number))
	})
	return entries, nil
}

// IDs lists the ids of the schemas with a GUID that the caller may read. It fails if there is none.
func (c Caller) IDs(ctx context.Context, guid uuid.UUID) (readable []int32, _ error) {
	ids, err := read(ctx, c.Service, func() ([]int32, error) { return c.db.SchemaIDs(ctx, guid) })
	for _, id := range ids {
		_, err = c.SchemaByID(ctx, id)
		if err == nil {
			readable = append(readable, id)
		} else if !errors.Is(err, access.ErrDenied) {
			return nil, err
		}
	}
	if readable == nil {
		return nil, cmp.Or(err, noSchema(guid))
	}
	slices.Sort(readable)
	return readable, nil
}

// Referrers lists the ids of the live schemas that refer to a version.
func (c Caller) Referrers(ctx context.Context, subject string, number int32) ([]int32, error) {
	v, err := c.Version(ctx, subject, number, true)
	if err != nil {
		return nil, err
	}
	return read(ctx, c.Service, func() ([]int32, error) { return c.db.SchemaReferrers(ctx, subject, v.Number) })
}
