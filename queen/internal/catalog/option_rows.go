package catalog

import (
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// Most options have the same name and value in their stored form.
var (
	patchToRow     = queentype.FieldCopier[store.QueuePatch, queentype.OptionsPatch]("WindowFrom")
	optionsToRow   = queentype.FieldCopier[store.QueueOptions, queentype.QueueOptions]("WindowFrom")
	optionsFromRow = queentype.FieldCopier[queentype.QueueOptions, store.QueueOptions]("WindowFrom", "RetentionGroups", "WorkerGroups")
)

// patchRow converts a patch to its stored form.
func patchRow(p queentype.OptionsPatch) (r store.QueuePatch) {
	patchToRow(&r, &p)
	if p.RetentionGroups != nil {
		r.RetentionGroups = new(groupRows(*p.RetentionGroups))
	}
	if p.WorkerGroups != nil {
		r.WorkerGroups = new(groupRows(*p.WorkerGroups))
	}
	if p.Order != nil {
		unordered, byKey := orderRow(*p.Order)
		r.Unordered, r.KeyOrder = &unordered, &byKey
	}
	if p.DedupMaxIDs != nil {
		n := maxIDsRow(*p.DedupMaxIDs)
		r.DedupMaxIDs = &n
	}
	if p.MaxRate != nil {
		starts, seconds := rateRow(*p.MaxRate)
		r.RateStarts, r.RateSeconds = &starts, &seconds
	}
	if p.MaxRatePerPartition != nil {
		starts, seconds := rateRow(*p.MaxRatePerPartition)
		r.PartitionRateStarts, r.PartitionRateSeconds = &starts, &seconds
	}
	if p.WindowFrom != "" {
		from := string(p.WindowFrom)
		r.WindowFrom = &from
	}
	return r
}

// optionsRow converts options to their stored form.
func optionsRow(o queentype.QueueOptions) (r store.QueueOptions) {
	optionsToRow(&r, &o)
	r.WindowFrom, r.DedupMaxIDs = string(o.WindowFrom), maxIDsRow(o.DedupMaxIDs)
	r.Unordered, r.KeyOrder = orderRow(o.Order)
	r.RateStarts, r.RateSeconds = rateRow(o.MaxRate)
	r.PartitionRateStarts, r.PartitionRateSeconds = rateRow(o.MaxRatePerPartition)
	r.RetentionGroups, r.WorkerGroups = groupRows(o.RetentionGroups), groupRows(o.WorkerGroups)
	return r
}

// describeOptions is the inverse of optionsRow.
func describeOptions(r store.QueueOptions) queentype.QueueOptions {
	o := queentype.QueueOptions{WindowFrom: queentype.WindowFrom(r.WindowFrom), Order: queentype.OrderOf(r.Unordered, r.KeyOrder)}
	optionsFromRow(&o, &r)
	o.RetentionGroups, o.WorkerGroups = describeGroups(r.RetentionGroups), describeGroups(r.WorkerGroups)
	o.MaxRate, o.MaxRatePerPartition = describeRate(r.RateStarts, r.RateSeconds), describeRate(r.PartitionRateStarts, r.PartitionRateSeconds)
	if o.DedupMaxIDs == store.DedupMaxIDsNone {
		o.DedupMaxIDs = 0
	}
	return o
}

// orderRow returns the two columns that hold an order.
func orderRow(order string) (unordered, byKey bool) {
	byKey = order == queentype.OrderKey
	return byKey || order == queentype.OrderNone, byKey
}

// rateRow returns the two columns that hold a valid rate.
func rateRow(text string) (starts, seconds int) {
	r, _ := queentype.ParseRate(text)
	return r.Starts, int(r.Period / time.Second)
}

// describeRate is the inverse of rateRow.
func describeRate(starts, seconds int) string {
	return queentype.Rate{Starts: starts, Period: time.Duration(seconds) * time.Second}.String()
}

func maxIDsRow(n int64) int64 {
	if n == 0 {
		return store.DedupMaxIDsNone
	}
	return n
}

// describeGroups is the inverse of groupRows.
func describeGroups(rows []string) (groups []string) {
	for _, g := range rows {
		groups = append(groups, queentype.DisplayGroup(g))
	}
	return groups
}

// groupRows converts group names to their stored form, which spells out the default group.
func groupRows(groups []string) []string {
	rows := make([]string, len(groups))
	for i, g := range groups {
		rows[i] = g
		if g == "" {
			rows[i] = queentype.DefaultGroup
		}
	}
	return rows
}
