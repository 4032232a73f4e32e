package main

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "offsets topic: " + name, pkg: "./queen/internal/blackbox/consume", test: test, changes: []change{{file, old, replacement}}})
	}
	const service, fill = "queen/internal/groups/offsets_topic.go", "queen/internal/groups/offsets_topic_fill.go"
	add("it is filled without a reader", "TestOffsetsTopicGetsOnlyChanges", service, "if idle ||", "if idle && false ||")
	add("the first read does not wait", "TestFirstReadOfTheOffsetsTopic", service, "now.Add(svc.firstRoundWait)", "now")
	add("a lookup of the end does not wait", "TestEndOfTheOffsetsTopic", "queen/services.go", "e.OffsetsTopic.BeforeLookup(ctx, queries)", "")
	add("a lookup keeps the rounds running", "TestALookupOfTheOffsetsTopic", service, "svc.awaitCurrent(ctx, 0)", "svc.awaitCurrent(ctx, idleAfter)")
	add("brokers write without a sequence", "TestOffsetsTopicNeverGets", fill, "record.SetProducer(batch, queentype.ProducerID{ID: producerID}, u.sequence)", "")
	add("a resend counts as stored", "TestOffsetsTopicEndsARound", fill, "stored.CreatedAt.IsZero()", "stored.BaseOffset < 0")
	add("a large group stops the round", "TestOffsetsTopicLeavesOut", fill, "size > u.bytesMax", "size < 0")
	add("deleted records are not written again", "TestOffsetsTopicIsRepaired", "queen/internal/groups/offsets_topic_contents.go", "l.offset < got.LogStart", "l.offset < 0")
	add("a page misses a partition", "TestOffsetsTopicCovers", "queen/internal/groups/offsets_topic_records.go", "first+n, free-n", "first+n+1, free-n")
	add("unfinished jobs are no lag", "TestOffsetsTopicShowsHTTP", "store/query/groups.sql", "x.unfinished + x.retries AS", "0 AS")
	register(mutant{
		name: "offsets topic: it is unknown after a failed creation", pkg: "./kafkawire", test: "TestMetadataNeverCallsTheOffsetsTopicUnknown",
		changes: []change{{"kafkawire/metadata.go", "found[i].Err = c.logUnexpected(r, c.srv.findOrCreateOffsetsTopic(ctx))", "c.srv.tryCreateOffsetsTopic()"}},
	})
}
