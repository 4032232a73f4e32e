package reader

import (
	"context"
	"fmt"

	"queenmq/queen/queentype"
)

// checkEpoch compares a client's leader epoch with the database epoch. -1 skips the check.
func (rd *Reader) checkEpoch(epoch int32) error {
	now := rd.db.Incarnation().Epoch
	switch {
	case epoch < 0 || epoch == now:
		return nil
	case epoch < now:
		return fmt.Errorf("%w: %d, the log is at %d; refresh metadata", queentype.ErrFencedEpoch, epoch, now)
	default:
		return fmt.Errorf("%w: %d, this broker knows %d", queentype.ErrUnknownEpoch, epoch, now)
	}
}

// epochCheck records that readers from a leader epoch have not diverged up to an offset.
// It holds for one database epoch, and saves an idle reader a query per fetch.
type epochCheck struct {
	databaseEpoch, leaderEpoch int32
	end                        int64
}

func (c *epochCheck) covers(databaseEpoch int32, it queentype.ReadItem) bool {
	return c != nil && c.databaseEpoch == databaseEpoch && c.leaderEpoch == it.LastFetchedEpoch && it.Offset <= c.end
}

// diverging returns the point where the client's log diverged, or nil (KIP-595). It has
// diverged if the epoch of its last record ended below the fetch offset. An epoch without
// records proves nothing, because compaction may have removed them.
func (rd *Reader) diverging(ctx context.Context, s *readState, epoch int32) (*queentype.EpochEnd, error) {
	end, ok, err := rd.epochEnd(ctx, s.p, s.item.LastFetchedEpoch)
	if err != nil {
		return nil, err
	}
	if ok && end.EndOffset < s.item.Offset {
		return &end, nil
	}
	pollStateOf(s.p).epochChecked.Store(&epochCheck{epoch, s.item.LastFetchedEpoch, end.EndOffset})
	return nil, nil //nolint:nilnil // nil means no divergence
}
