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

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// newGroupWarning returns the warning for a seek that is about to create its group in the queue. A
// mistyped group would never read, and could keep messages from being deleted.
func (s *Server) newGroupWarning(ctx context.Context, x *exchange, dryRun bool) string {
	group, queue := x.names.group, x.names.queue
	if !x.caller.Can(admin.SeekGroup, queue, group) {
		return ""
	}
	if queues, err := s.engine.QueuesOfGroup(ctx, group); err != nil || slices.Contains(queues, queue) {
		return ""
	}
	if dryRun {
		return fmt.Sprintf("the seek would create group %q in queue %q", groupName(group), queue)
	}
	return fmt.Sprintf("the seek created group %q in queue %q; if that was a mistake, run: %s", groupName(group), queue, queentype.DeleteGroupCommand(group, queue))
}

// seekResult returns the response to a seek that moved the given partitions.
func seekResult(x *exchange, to queentype.SeekTo, moved []queentype.Sought, warning string) api.SeekResult {
	result := api.SeekResult{Warning: warning, Success: true, Group: groupName(x.names.group), Queue: x.names.queue}
	result.Partitions = addSought(&result, moved)
	if to.DryRun {
		result.Timestamp = timeOrNull(to.Time)
	}
	return result
}

// addSought adds the effects of a seek in some partitions to a result's totals, and returns their offsets.
func addSought(result *api.SeekResult, moved []queentype.Sought) []api.PartitionOffset {
	for _, p := range moved {
		result.Skipped += p.Skipped
		if p.Gone {
			result.Gone++
		}
	}
	return convert(moved, func(p *queentype.Sought) api.PartitionOffset {
		return api.PartitionOffset{Partition: p.Partition, PartitionID: p.PartitionID, Number: p.Number, Offset: p.Offset}
	})
}

// seekPage seeks in one page of partitions.
func seekPage(ctx context.Context, x *exchange, from int, to queentype.SeekTo, warning string) (response, error) {
	moved, next, err := x.caller.SeekPage(ctx, x.names.group, x.names.queue, from, to)
	if err != nil {
		return response{}, err
	}
	result := seekResult(x, to, moved, warning)
	if next != 0 {
		result.Next, result.Timestamp = next, timeOrNull(to.Time)
	}
	return okJSON(result), nil
}

// seekAll seeks in all partitions. The status depends on the last page, so nothing can be sent before
// it. The list of a million partitions has 80 MB, and is therefore kept compressed until then.
func seekAll(ctx context.Context, x *exchange, to queentype.SeekTo, warning string) (response, error) {
	moved, next, err := x.caller.SeekPage(ctx, x.names.group, x.names.queue, 0, to)
	if err != nil {
		return response{}, err
	}
	if next == 0 {
		return okJSON(seekResult(x, to, moved, warning)), nil
	}
	const tail = "]}" // the partitions are the last member
	totals, body := seekResult(x, to, nil, warning), newCompressedBody()
	for separator := ""; ; {
		if len(moved) > 0 {
			list := encode(addSought(&totals, moved))
			body.add(append([]byte(separator), list[1:len(list)-1]...))
			separator = ","
		}
		if next == 0 {
			body.head = bytes.TrimSuffix(encode(totals), []byte(tail))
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
	head   []byte // sent before the data
	size   int    // of the data before compression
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
	h.Set("Content-Length", strconv.Itoa(len(b.head)+b.size))
	_, _ = w.Write(b.head)
	_, _ = io.CopyN(w, flate.NewReader(&b.data), int64(b.size)) // fails only if the client has gone
}
