package catalog

import (
	"context"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// previewPartitions is the number of partitions in one query of a preview.
const previewPartitions = 2000

// PreviewRetention counts what retention would delete at once if a queue had other options. That is nothing if they
// leave its retention as it is. Compaction is not counted.
func (adm *Admin) PreviewRetention(ctx context.Context, queue int64, before, after *queentype.QueueOptions) (d queentype.Deletion, _ error) {
	changes := slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return o.Deletes && !o.Equal(before, after) })
	options := optionsRow(*after)
	if options.Configs == nil {
		options.Configs = map[string]string{}
	}
	for from, more := 0, changes && queue != 0; more; from += previewPartitions {
		delay.ReportProgress(ctx)
		page, err := adm.db.PreviewRetention(ctx, queue, options, from, from+previewPartitions)
		if err != nil {
			return queentype.Deletion{}, dbcall.Wrap("count what retention would delete", err)
		}
		d.Messages, d.Unfinished, d.Bytes, more = d.Messages+page.Messages, d.Unfinished+page.Unfinished, d.Bytes+page.Bytes, page.More
	}
	return d, nil
}
