package main

// Mutants of the rules for the workers of a job queue, and for the jobs before a group's start.
func init() {
	const consume, model = "./queen/internal/blackbox/consume", "./queen/internal/deliverymodel"
	add := func(name, pkg, test, file, old, replacement string) {
		register(mutant{name: "job starts: " + name, pkg: pkg, test: test, changes: []change{{file, old, replacement}}})
	}
	const workers = "TestWorkersFollowTheModel"
	add("a start is a completion", model, workers, "retention_due.sql", "WHERE NOT EXISTS (SELECT FROM late_workers(p.id))", "")
	add("workerGroups is ignored", model, workers, "queue_workers.sql", "p_queue.worker_groups = '{}' AND ", "")
	add("a share group starts at the end", model, workers, "share_init.sql", "q.worker_groups <> '{}' OR q.unordered OR q.max_deliveries > 0 AND NOT q.default_deliveries", "false")
	add("a skipped job is completed", model, workers, "skipped_offsets.sql", "int8range(NULL, s.start_offset)", "int8range(0, 0)")
	const starts, named = "TestAStartIsNotACompletion", "TestAJobQueueWaitsForItsWorkersAndEveryReader"
	const kafka = "TestAKafkaGroupThatBecomesAWorker"
	add("a Kafka group has run all earlier jobs", consume, kafka, "kafka_workers_start.sql", "WHEN 'kafka' THEN true", "WHEN 'kafka' THEN false")
	add("a member without a commit is at the start", consume, kafka, "kafka_workers_start.sql", "v_start := k.log_end", "v_start := k.start_offset")
	add("a first seek drops the backlog", consume, starts, "group_has_consumed.sql", "RETURN EXISTS", "RETURN true OR EXISTS")
	add("a second seek drops the backlog", consume, starts, "group_has_consumed.sql", "AND k.placed", "AND false")
	add("a rewound group is new", consume, "TestASeekOfRunningWorkers", "group_has_consumed.sql", "AND k.placed", "")
	add("a Kafka reset drops the backlog", consume, starts, "offsets_commit.sql", "IF v_skips <> '{}'", "IF false")
	add("an overtaken reset sets the start", consume, "TestWorkersThatStartLate", "offsets_commit.sql", "WHERE p_slot_epoch = 0 OR", "WHERE true OR")
	add("a conversion forgets the start", consume, starts, "group_convert.sql", "skips_add(v_skips, v_parts)", "skips_add(v_skips, '{}')")
	add("a deleted job was not skipped", consume, starts, "removal_record.sql", "array_agg(l.skipped)", "NULL")
	add("a move back keeps the start", consume, "TestWorkersThatStartLate", "store/schema/0080_receipts.sql", "WHEN b.created_at > '-infinity'", "WHEN false")
	add("a seek leaves no trace", consume, "TestASeekOfRunningWorkers", "group_seek.sql", "skips_add(v_skips, stored)", "skips_add(v_skips, '{}')")
	add("only the named groups count", consume, named, "awaited_groups.sql", "y.queue_id = p_queue AND y.group_name <> ALL (p_named)", "false")
	add("Kafka workers start at the end", consume, named, "kafka_offset.sql", "p_group = ANY (q.worker_groups)", "false")
}
