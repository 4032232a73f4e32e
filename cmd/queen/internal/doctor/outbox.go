package doctor

import (
	"context"
	"fmt"
	"time"
)

const outboxAgeWarn = time.Minute

func checkOutbox(_ context.Context, f *facts, r *report) {
	if f.db.SchemaErr != nil {
		r.skip("needs the schema")
		return
	}
	if f.db.OutboxErr != nil {
		r.warn("cannot count the outbox: "+f.db.OutboxErr.Error(), "query the view outbox_backlog as the schema's owner")
		return
	}
	o := f.db.Outbox
	if o.OldestAge >= outboxAgeWarn {
		fix := "find the queue in the view outbox_backlog, and read the log of the broker with the lowest id"
		if len(f.db.Brokers) == 0 {
			fix = "start a broker"
		}
		r.warn(fmt.Sprintf("pending messages: %d; the oldest was pushed %s ago", o.Pending, o.OldestAge.Truncate(time.Second)), fix)
	}
	if o.Failed > 0 {
		r.warn(fmt.Sprintf("failed messages: %d", o.Failed), "read the reasons in the view outbox_failed, then call outbox_retry(id) or outbox_discard(id)")
	}
	r.otherwiseOK("pending messages: %d", o.Pending)
}
