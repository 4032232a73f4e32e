package main

func init() {
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "named partitions: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const (
		consume = "./queen/internal/blackbox/consume"
		write   = "./queen/internal/blackbox/write"
		waits   = "TestRetentionWaitsForAKafkaGroup"
		running = "TestKafkaGroupWithoutOffsets"
	)
	add("retention ignores a Kafka group", consume, waits, "awaited_groups.sql", "kafka_subscriptions y WHERE y.queue_id = p_queue", "kafka_subscriptions y WHERE false")
	add("a broker reports a stale partition count", write, "TestEveryBrokerReportsANewPartition", "queen/internal/catalog/admin.go", "!adm.brokers.Alone()", "false")
	add("a new partition has no start", consume, waits, "kafka_offset.sql", "OR p_partition >", "OR 0 >")
	add("a subscription ends before the offsets", consume, "TestDeletedKafkaGroup", "kafka_unsubscribe.sql",
		"CONTINUE WHEN group_has_cursor(v_queue, p_group, true);", "")
	add("a running group loses its subscription", consume, running, "offsets_expire.sql", "q.name = ANY (p_keep)", "false")
	add("a restart ends a subscription", consume, running, "offsets_expire.sql", "a.group_name = p_group AND a.seen_at >", "false AND a.seen_at >")
	add("a lookup blocks partition names", write, "TestPushWithAPartitionName", "queen/internal/writer/route.go", "err != nil || !q.Routing.Load().AutoCreated", "true")
	add("configure overtakes an append", write, "TestConversionWaits", "queue_configure.sql", "ORDER BY p.id FOR NO KEY UPDATE;", "ORDER BY p.id;")
	add("a conversion overtakes an append", write, "TestConversionWaits", "topic_to_queue.sql", "ORDER BY p.id FOR NO KEY UPDATE;", "ORDER BY p.id;")
}
