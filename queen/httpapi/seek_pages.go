package httpapi

import (
	"bytes"
	"compress/flate"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"

	"queenmq/queen"
	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/internal/model"
)

type seekResponse struct {
	Warning string `json:"warning,omitempty"`
	api.SeekResult
}

// newGroupWarning returns the warning for a seek that is about to create its group in the queue. A
// mistyped group would never read, and could keep messages from being deleted.
func (s *Server) newGroupWarning(ctx context.Context, x *exchange) string {
	group, queue := x.names.group, x.names.queue
	if !x.caller.Can(admin.SeekGroup, queue, group) {
		return ""
	}
	if queues, err := s.optional.QueuesOfGroup(ctx, group); err != nil || slices.Contains(queues, queue) {
		return ""
	}
	return fmt.Sprintf("the seek created group %q in queue %q; if that was a mistake, run: %s", groupName(group), queue, model.DeleteGroupCommand(group, queue))
}

// seekResult returns the response to a seek that moved the given partitions.
func seekResult(x *exchange, moved []queen.Sought, warning string) seekResponse {
	offsets := convert(moved, func(p *queen.Sought) api.PartitionOffset {
		return api.PartitionOffset{Partition: p.Partition, PartitionID: p.PartitionID, Number: p.Number, Offset: p.Offset}
	})
	return seekResponse{warning, api.SeekResult{Success: true, Group: groupName(x.names.group), Queue: x.names.queue, Partitions: offsets}}
}

// seekPage seeks in one page of partitions.
func seekPage(ctx context.Context, x *exchange, from int, to queen.SeekTo, warning string) (response, error) {
	moved, next, err := x.caller.SeekPage(ctx, x.names.group, x.names.queue, from, to)
	if err != nil {
		return response{}, err
	}
	result := seekResult(x, moved, warning)
	if next != 0 {
		result.Next, result.Timestamp = next, timeOrNull(to.Time)
	}
	return okJSON(result), nil
}

// seekAll seeks in all partitions. The status depends on the last page, so nothing can be sent before
// it. The list of a million partitions has 80 MB, and is therefore kept compressed until then.
func seekAll(ctx context.Context, x *exchange, to queen.SeekTo, warning string) (response, error) {
	moved, next, err := x.caller.SeekPage(ctx, x.names.group, x.names.queue, 0, to)
	if err != nil {
		return response{}, err
	}
	if next == 0 {
		return okJSON(seekResult(x, moved, warning)), nil
	}
	const tail = "]}" // the partitions are the last member
	body := newCompressedBody()
	body.add(bytes.TrimSuffix(encode(seekResult(x, nil, warning)), []byte(tail)))
	for separator := ""; ; {
		if len(moved) > 0 {
			list := encode(seekResult(x, moved, warning).Partitions)
			body.add(append([]byte(separator), list[1:len(list)-1]...))
			separator = ","
		}
		if next == 0 {
			body.add([]byte(tail))
			return response{handler: body}, nil
		}
		moved, next, err = x.caller.SeekPage(ctx, x.names.group, x.names.queue, next, to)
		if err != nil {
			return response{}, err
		}
	}
}

// compressedBody is a JSON response that is compressed only while it is in memory.
type compressedBody struct {
	size   int // before compression
	data   bytes.Buffer
	writer *flate.Writer
}

func newCompressedBody() *compressedBody {
	b := &compressedBody{}
	b.writer, _ = flate.NewWriter(&b.data, flate.BestSpeed) // fails only for an invalid level
	return b
}

func (b *compressedBody) add(text []byte) {
	_, _ = b.writer.Write(text) // a buffer accepts everything
	b.size += len(text)
}

// ServeHTTP sends the body. It may be called once.
func (b *compressedBody) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	_ = b.writer.Close()
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(b.size))
	_, _ = io.CopyN(w, flate.NewReader(&b.data), int64(b.size)) // fails only if the client has gone
}
