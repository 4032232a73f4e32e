package registry

import (
	"context"
	"encoding/json"
	"errors"
	"hash/crc32"
	"math"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// errStale means that a write changed nothing, because another one came first.
var errStale = errors.New("the subject has changed")

// subjectState is what a change to a subject starts from.
type subjectState struct {
	Revisions   []uuid.NullUUID // of the subject and of the global settings
	Own, Global Settings
	Last        int32 // the highest version, also if it is soft-deleted, or 0

	name string
}

func (s *Service) state(ctx context.Context, subject string) (*subjectState, error) {
	row, err := read(ctx, s, func() (store.SubjectState, error) { return s.db.SubjectState(ctx, subject) })
	if err != nil {
		return nil, err
	}
	state := &subjectState{Revisions: row.Revisions, Last: row.Last, name: subject}
	return state, state.decodeSettings(row.SubjectSettings)
}

func (s *subjectState) decodeSettings(stored store.SubjectSettings) error {
	return dbcall.Wrap("decode the settings of a subject", errors.Join(json.Unmarshal(stored.Own, &s.Own), json.Unmarshal(stored.Global, &s.Global)))
}

// newChange starts a write that applies only if the subject is still in this state. It also stores Own.
func (s *subjectState) newChange() store.SubjectChange {
	return store.SubjectChange{Call: uuid.New(), Subject: s.name, Revisions: s.Revisions, Settings: Encode(s.Own)}
}

func (s *subjectState) nextVersion() (int32, error) {
	if s.Last == math.MaxInt32 {
		return 0, Refuse(CodeInvalidVersion, "the subject %q has the highest possible version; delete that version permanently", s.name)
	}
	return s.Last + 1, nil
}

// change runs attempt until the subject has stayed the same for a whole run. Within one broker, the changes
// of a subject run in turn, which only saves attempts.
func (s *Service) change(ctx context.Context, subject string, attempt func(*subjectState) error) error {
	return s.subjects[uint8(crc32.ChecksumIEEE([]byte(subject)))].run(ctx, func() error {
		var refusal *Error
		var refusedAt []uuid.NullUUID
		for {
			state, err := s.state(ctx, subject)
			if err != nil {
				return err
			}
			if refusal != nil && slices.Equal(state.Revisions, refusedAt) {
				return refusal
			}
			err = attempt(state)
			refusal, _ = errors.AsType[*Error](err)
			if refusal == nil && !errors.Is(err, errStale) || refusal != nil && refusal.Code == CodeBusy {
				return err
			}
			refusedAt = state.Revisions
		}
	})
}

// write calls a method of the store that changes a subject.
func (s *Service) write(ctx context.Context, change func() (store.SubjectChanged, error)) (result store.SubjectChanged, err error) {
	err = s.call(ctx, s.writes, func() (err error) {
		result, err = change()
		return err
	})
	if result.Status == "stale" {
		return store.SubjectChanged{}, errStale
	}
	return result, err
}
