package writer

import (
	"bytes"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestUploadOfAFailedBatchIsNotReferredTo(t *testing.T) {
	t.Parallel()
	failed := &entry{batch: []byte("first"), pending: queentype.CompletedPending(queentype.Appended{}, nil)}
	kept := &entry{batch: []byte("other"), pending: queentype.NewPending()}
	u := &upload{batches: [][]byte{failed.batch, kept.batch}, refs: []store.Reference{{Length: 1}, {Length: 2}}}
	f := &flush{seg: &openSegment{entries: []*entry{failed, kept}, upload: u}, batches: [][]byte{kept.batch}}
	copy(failed.batch, kept.batch) // another request has got the buffer
	if got, want := f.references(u), u.refs[1].AppendTo(nil); !bytes.Equal(got, want) {
		t.Errorf("the references are %x, want %x", got, want)
	}
}
