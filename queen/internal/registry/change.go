package registry

import (
	"context"
	"errors"
	"hash/crc32"
	"math"
	"slices"

	"github.com/google/uuid"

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
	rows, err := read[subjectState](ctx, s, store.RegistrySubjectSQL, store.Args{{"subject", subject}})
	if err != nil {
		return nil, err
	}
	rows[0].name = subject
	return &rows[0], nil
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

// write runs a statement that begins with registry_begin.
func write(ctx context.Context, s *Service, query *store.Statement, args store.Args) (outcome, error) {
	var rows []outcome
	err := s.call(ctx, s.writes, func() (err error) {
		rows, err = store.Query[outcome](ctx, s.db, query, args)
		return err
	})
	if err != nil {
		return outcome{}, err
	}
	if rows[0].Status == "stale" {
		return outcome{}, errStale
	}
	return rows[0], nil
}
