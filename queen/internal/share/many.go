package share

import (
	"context"
	"slices"

	"queenmq/queen/internal/reader"
	"queenmq/store"
)

// acquireMany serves request from a prefix of parts with one fast-path call. It acquires new records from at most
// partitionsMax partitions. It stops before a partition that is in another queue, cannot take the fast path, has
// fetches waiting for its locks or has a commit in flight.
//
// It returns an operation for each partition of that prefix, including the empty partitions. It returns none if the
// first partition needs a commit of its own. An operation that is proposed but not sent was skipped by the fast path,
// and its records are left for a later request. The caller deducts the grants from the request's want.
func (svc *RecordLocks) acquireMany(ctx context.Context, parts []*partition, request operation, partitionsMax int) []*operation {
	passed, chosen := chooseMany(parts, &request, partitionsMax)
	ops := make([]*operation, passed)
	for i := range ops {
		ops[i] = &operation{}
	}
	if len(chosen) == 0 {
		return ops
	}
	var locked []*partition
	for _, i := range chosen {
		// A request that needs only one partition shares that partition's next commit instead.
		if len(chosen) == 1 || !parts[i].commits.TryLock() {
			break
		}
		locked = append(locked, parts[i])
	}
	writes := svc.prepareMany(ctx, locked, &request)
	if len(writes) > 0 {
		svc.apply(ctx, slices.Concat(writes, svc.prepareCarried(ctx, parts[0].group, request.carried)))
	}
	for _, p := range locked {
		svc.trimReadAhead(p)
		p.commits.Unlock()
	}
	end := chosen[0] // the prefix ends after the last write that was sent, or else before the first chosen partition
	for n, w := range writes {
		ops[chosen[n]] = w.ops[0]
		if w.ops[0].sent {
			end = chosen[n] + 1
		}
	}
	return ops[:end]
}

// chooseMany returns the indexes of the partitions whose records will probably fill a request. passed is the length of
// the prefix of parts that consists of the chosen partitions and empty ones.
func chooseMany(parts []*partition, request *operation, partitionsMax int) (passed int, chosen []int) {
	records := int64(request.want.Records)
	for i, p := range parts {
		switch {
		case records <= 0 || len(chosen) == partitionsMax || p.group != parts[0].group || p.turns.contended():
			return i, chosen
		case !p.hasRecords(request.want.LocksMax, request.committed):
			continue
		case !p.triesFastPath(true):
			return i, chosen
		}
		log, s := p.view()
		most := grantMax(&log.Queue.Desc.Load().Options, &s, &store.ShareCall{})
		chosen, records = append(chosen, i), records-min(readableEnd(log, request.committed)-s.Next, int64(most))
	}
	return len(parts), chosen
}

// prepareMany divides the request's want among a prefix of parts, and returns a write for each of those partitions.
// Each write asks for exactly its portion, so the total stays within the want even if the writes are retried
// separately. The caller has locked the partitions' commits.
func (svc *RecordLocks) prepareMany(ctx context.Context, parts []*partition, request *operation) (writes []*write) {
	left := *request.want
	left.First = false
	for _, p := range svc.readMany(ctx, parts, request) {
		want := left
		w := svc.prepare(ctx, p, &operation{want: &want, committed: request.committed, order: request.order})
		if w.plan == nil || len(w.call.Wants) == 0 {
			break
		}
		first := w.call.Proposal.Firsts[0]
		last := min(first+int64(w.plan.records[0])-1, w.call.Proposal.Lasts[0])
		own := &w.call.Wants[0]
		own.Records, own.Exact, own.Bytes = int(last-first+1), true, sizeOf(&w.call.Proposal, first, last)
		w.optional, w.plan.latest, writes = true, first, append(writes, w)
		left.Records, left.Bytes = left.Records-own.Records, left.Bytes-own.Bytes
		if left.Records <= 0 || left.Bytes <= 0 {
			break
		}
	}
	return writes
}

// readMany fills the read-ahead caches that lack their partition's next segment, with one query. It returns the
// partitions before the first one that could not be read.
func (svc *RecordLocks) readMany(ctx context.Context, parts []*partition, request *operation) []*partition {
	var reads []reader.SegmentRead
	var lacking []int
	for i, p := range parts {
		log, s := p.view()
		p.readAhead.use(s.StoredEpoch, request.committed)
		if p.readAhead.at(s.Next) == nil {
			reads, lacking = append(reads, reader.SegmentRead{Partition: log, Offset: s.Next, MaxBytes: readBytesMin}), append(lacking, i)
		}
	}
	if reads == nil {
		return parts
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	svc.cfg.Reader.Segments(ctx, reads, min(max(request.want.Bytes, readBytesMin), readBytesMax), request.committed)
	for n, r := range reads {
		if r.Err != nil || len(r.Segments) == 0 { // the error is reported when the partition is tried alone
			return parts[:lacking[n]]
		}
		parts[lacking[n]].readAhead.add(r.Offset, r.Segments)
	}
	return parts
}
