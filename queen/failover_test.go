//go:build long

package queen_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A consumer that is told that its offset is out of range resets it, and so skips or repeats records.
func TestAFormerPrimaryCallsNoOffsetOutOfRange(t *testing.T) {
	t.Parallel()
	former := storetest.NewServer(t)
	e := enginetest.Open(t, storetest.OpenConfig(t, former.Config(t, nil)), func(c *queen.Config) { c.CallTimeout = 3 * time.Second })
	enginetest.PushOne(t, e, "q", "a")
	readAhead := func() error {
		return enginetest.ReadPartition(t, e, queentype.ReadItem{Partition: enginetest.At("q", 0), Offset: 2, LastFetchedEpoch: -1}, 0).Err
	}
	setStandby := func(name string) {
		former.Run(t, nil, "psql", "-c", "ALTER SYSTEM SET synchronous_standby_names = '"+name+"'", "-c", "SELECT pg_reload_conf()")
	}
	await := func(want error) {
		t.Helper()
		poll.NoError(t, "a read beyond the end", func() error {
			if err := readAhead(); !errors.Is(err, want) {
				return fmt.Errorf("got %w, want %w", err, want)
			}
			return nil
		})
	}
	setStandby("promoted")
	defer setStandby("") // so that the engine can close after a failure
	await(queentype.ErrUnavailable)
	later := queentype.EpochQuery{Partition: enginetest.At("q", 0), CurrentEpoch: -1, Epoch: e.DB.Incarnation().Epoch + 1}
	if got, err := e.EpochEnds(t.Context(), []queentype.EpochQuery{later}); err != nil || !errors.Is(got[0].Err, queentype.ErrUnavailable) {
		t.Errorf("the end of a later epoch: %+v, %v", got, err)
	}
	if got := enginetest.FetchAll(t, e, "q", queentype.DefaultPartition); len(got) != 1 {
		t.Errorf("a read within the log returned %d messages", len(got))
	}
	setStandby("")
	await(queentype.ErrOffsetOutOfRange)
}
