package store

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// earliestSafeTime precedes every write, so it is always safe.
var earliestSafeTime = time.Unix(0, 0)

// SafeTime returns a time on the database clock. Reads that begin afterwards see every
// write before it.
func (db *DB) SafeTime(ctx context.Context) (time.Time, error) {
	safe, err := only(query[time.Time](ctx, db, safeTimeSQL, nil))
	if !isDenied(err) {
		return safe, err
	}
	sample, err := only(queryRows(ctx, db, safeTimeHorizonSQL, nil, pgx.RowToStructByPos[horizonSample]))
	switch {
	case isDenied(err):
		return earliestSafeTime, nil
	case err != nil:
		return time.Time{}, err
	}
	safe = db.horizon.advance(sample)
	if sample.OpenSince != nil && sample.OpenSince.Before(safe) {
		return *sample.OpenSince, nil
	}
	return safe, nil
}

// horizonSample is a row of the statement safe_time_horizon.
type horizonSample struct {
	At         time.Time // safe once all transactions below ID have ended
	ID, Oldest int64
	OpenSince  *time.Time // the start of the oldest open Kafka transaction
}

// horizon derives a safe time from transaction ids.
type horizon struct {
	mu      sync.Mutex // guards all fields
	safe    time.Time
	pending horizonSample // waits for older transactions to end
}

func (h *horizon) advance(s horizonSample) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case s.Oldest >= s.ID:
		h.safe, h.pending = s.At, s
	case s.Oldest >= h.pending.ID:
		h.safe, h.pending = h.pending.At, s
	case s.ID < h.pending.ID: // ids go back in a restore
		h.pending = s
	}
	if h.safe.IsZero() {
		return earliestSafeTime
	}
	return h.safe
}
