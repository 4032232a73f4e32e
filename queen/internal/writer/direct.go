package writer

import (
	"bytes"
	"context"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// A segment of a direct topic is uploaded while the partition's earlier segments commit. Its
// flush then sends references instead of batches. An upload is only a guess at what the flush
// will store: the flush encodes the segment as usual, and refers only to identical bytes. If
// the upload was skipped or failed, the batches go to PostgreSQL.

// uploadStage is the progress of a segment's upload.
type uploadStage uint8

const (
	uploadUndecided uploadStage = iota
	uploadRunning               // queued or in flight
	uploadAwaited               // as uploadRunning, and the partition is idle until it ends
	uploadOver                  // finished, failed or skipped
)

// upload holds the batches of a segment that were sent to the object store.
type upload struct {
	at      time.Time // the timestamp of native messages
	batches [][]byte
	refs    []store.Reference // one per batch; nil unless they are durable
}

// uploadSegmentBytesMin is the smallest segment that joins the upload of other segments.
const uploadSegmentBytesMin = 4 << 10

// callBytes estimates the segment's share of a SQL call.
func (s *openSegment) callBytes() int {
	if s.upload == nil || s.upload.refs == nil {
		return s.bytes
	}
	return len(s.upload.refs) * store.ReferenceLen
}

func (w *Writer) isDirect(p *catalog.Partition) bool {
	return w.cfg.Objects != nil && w.cfg.Objects.Mode(&p.Queue.Desc.Load().Options) == queentype.StorageDirect
}

// uploadAhead starts the upload of the newest segment if it is half full, or if it is next and
// large enough. Others keep growing, so that uploads cannot outrun commits with many small
// segments. The caller holds state.mu.
func (w *Writer) uploadAhead(p *catalog.Partition, state *writeState) {
	s := state.pending[len(state.pending)-1]
	if s.stage == uploadUndecided && w.isDirect(p) && s.bytes >= w.cfg.Objects.DirectBytesMin() &&
		(len(state.pending) == 1 || s.bytes >= w.cfg.SegmentBytesMax/2) {
		w.uploads.add(p, s)
	}
}

// holdForUpload holds the partition's next segment back if it is being uploaded, and reports
// whether it did. On a busy broker, it starts the upload of a small segment, which will share an object.
func (w *Writer) holdForUpload(p *catalog.Partition) (held bool) {
	if w.cfg.Objects == nil {
		return false
	}
	state := stateOf(p)
	state.mu.Lock()
	defer state.mu.Unlock()
	s, enough := state.pending[0], w.cfg.Objects.DirectBytesMin()
	if s.stage == uploadUndecided && s.bytes >= min(enough, uploadSegmentBytesMin) && w.budget.bytes.Held() >= int64(enough) && w.isDirect(p) {
		w.uploads.add(p, s)
	}
	if s.stage == uploadRunning {
		s.stage = uploadAwaited
		return true
	}
	s.stage = uploadOver
	return false
}

// chooseStorage makes an encoded flush send references or batches, or leaves that to uploadAgain.
func (w *Writer) chooseStorage(f *flush) {
	u := f.seg.upload
	// A staged segment keeps no total, and is never uploaded.
	mayUpload := (u == nil || u.refs != nil) && w.isDirect(f.p)
	refs := f.references(u)
	if refs == nil && mayUpload && min(f.seg.bytes, f.encodedSize()) >= w.cfg.Objects.DirectBytesMin() {
		f.state, f.lane = needsUpload, laneIsolated
		return
	}
	f.completeCall(refs)
}

// uploadAgain uploads a flush that lost duplicates after its upload, or grew large without one.
func (w *Writer) uploadAgain(ctx context.Context, f *flush) {
	refs := w.cfg.Objects.WriteDirect(ctx, f.batches, time.Now().Add(w.uploadTimeout()))
	f.completeCall(f.references(&upload{batches: f.batches, refs: refs}))
}

// uploadTimeout leaves time to store the batches in PostgreSQL instead.
func (w *Writer) uploadTimeout() time.Duration { return w.cfg.Retrier.WriteTimeout / 3 }

// references returns the encoded references to the flush's batches, or nil unless u holds them all
// in order. Comparing a Kafka batch costs nothing, because both slices point to the request buffer.
func (f *flush) references(u *upload) []byte {
	if u == nil {
		return nil
	}
	// The buffer of a batch that has its result may belong to another request by now.
	released := map[*byte]bool{}
	for _, e := range f.seg.entries {
		if len(e.batch) > 0 && e.done() {
			released[&e.batch[0]] = true
		}
	}
	data, found := make([]byte, 0, len(f.batches)*store.ReferenceLen), 0
	for i, ref := range u.refs {
		if found < len(f.batches) && !released[&u.batches[i][0]] && bytes.Equal(u.batches[i], f.batches[found]) {
			data = ref.AppendTo(data)
			found++
		}
	}
	if found == 0 || found < len(f.batches) {
		return nil
	}
	return data
}

// completeCall makes the call carry refs, or the batches if refs is nil.
func (f *flush) completeCall(refs []byte) {
	f.state = needsSending
	if refs == nil {
		f.compress()
		return
	}
	for i := range f.call.Parts {
		f.call.Parts[i].Bytes = f.call.Parts[i].Batches * store.ReferenceLen
	}
	f.header.InObject = true
	f.call.Header, f.call.Data = f.header.AppendTo(nil), refs
}

// dropReferences makes a bundle send its batches after one of its objects was closed. The id
// bases stay, so an earlier attempt is still recognized.
func (w *Writer) dropReferences(bundle []*flush) {
	w.cfg.Objects.Retire()
	for _, f := range bundle {
		if f.header.InObject {
			f.seg.upload = nil
			f.compress()
		}
	}
}
