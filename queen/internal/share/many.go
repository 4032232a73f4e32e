package share

import (
	"context"
	"slices"

	"queenmq/queen/internal/reader"
)

// acquireMany serves request from the leading partitions, all of one group, with one call on the fast path. It takes new
// records from at most partitionsMax of them, and stops before one that needs more than that or has a commit in flight.
//
// It returns an operation for each partition that it has passed, and none if the first needs a commit of its own. One that
// was proposed but not sent is left for a later request. The caller deducts the grants from the request's want.
func (svc *Service) acquireMany(ctx context.Context, parts []*partition, request operation, partitionsMax int) []*operation {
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
		if len(chosen) == 1 || !parts[i].commits.TryLock() { // alone, it shares its partition's commit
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
	end := chosen[0] // behind the last that was sent
	for n, w := range writes {
		ops[chosen[n]] = w.ops[0]
		if w.ops[0].sent {
			end = chosen[n] + 1
		}
	}
	return ops[:end]
}

// chooseMany returns the indexes of the partitions that will probably fill a request, and how many it has passed for them.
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
		chosen, records = append(chosen, i), records-(readableEnd(log, request.committed)-s.Next)
	}
	return len(parts), chosen
}

// prepareMany returns a write for each of the leading partitions, whose commits the caller has locked. Each asks for
// just the records that it was given of the request's want, so that a retry cannot exceed that either.
func (svc *Service) prepareMany(ctx context.Context, parts []*partition, request *operation) (writes []*write) {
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

// readMany reads the next segments of partitions with one query, unless they are read ahead. It returns the leading
// partitions that then have them.
func (svc *Service) readMany(ctx context.Context, parts []*partition, request *operation) []*partition {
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
		if r.Err != nil || len(r.Segments) == 0 { // its own commit reports the cause
			return parts[:lacking[n]]
		}
		parts[lacking[n]].readAhead.add(r.Offset, r.Segments)
	}
	return parts
}
