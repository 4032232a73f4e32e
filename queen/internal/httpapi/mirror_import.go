package httpapi

import (
	"bytes"
	"fmt"
	"math"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const importItemsMax = 1000

var importStatuses = map[store.ImportStatus]string{
	store.ImportStored: "stored", store.ImportMoved: "moved", store.ImportPromoted: "promoted", store.ImportUnknown: "unknown",
}

// importBatches serves POST /api/v1/mirror/import.
func (s *Server) importBatches(x *exchange) (response, error) {
	items, err := x.readImports()
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	results, err := x.caller.Import(ctx, items)
	return okJSON(map[string]any{"results": convert(results, func(r *queentype.Imported) api.MirrorImported {
		if r.Err != nil {
			return api.MirrorImported{Status: "failed", Error: textOf(r.Err)}
		}
		return api.MirrorImported{Status: importStatuses[r.Status], MirrorPartition: api.MirrorPartition(r.MirrorPartition)}
	})}), err
}

// readImports reads a line of JSON that describes the items, and gives each its part of the rest.
func (x *exchange) readImports() (items []queentype.ImportItem, _ error) {
	whole := x.body
	defer func() { x.body = whole }() // the quota counts all of it
	var batches []byte
	x.body, batches, _ = bytes.Cut(whole, []byte("\n"))
	err := x.readBodyFields(fieldReaders{"items": listInto(&items, importItemsMax, func(it *queentype.ImportItem) fieldReader {
		it.SourceEpoch = -1
		return fieldReaders{
			"topic": stringInto(&it.Partition.Queue.Name), "partition": integerInto(&it.Partition.Number, 0, math.MaxInt32),
			"source": mirrorSourceInto(&it.Source), "sourceEpoch": integerInto(&it.SourceEpoch, -1, math.MaxInt32),
			"from": offsetInto(&it.From), "end": offsetInto(&it.End), "logStart": offsetInto(&it.LogStart),
			"endTimestamp": integerInto(&it.EndTimestamp, math.MinInt64, math.MaxInt64),
			"bytes": func(r *reader) error {
				n, err := r.integer(0, math.MaxInt64)
				if n > int64(len(batches)) {
					return refuse("", "is %d, but only %d bytes are left after the first line", n, len(batches))
				}
				if err == nil {
					it.Batches, batches = batches[:n:n], batches[n:]
				}
				return err
			},
		}.read
	})})
	if err == nil && len(batches) > 0 {
		return nil, badRequest("invalid_request", fmt.Sprintf("%d bytes follow the batches of the last item; check each item's bytes", len(batches)))
	}
	return items, err
}
