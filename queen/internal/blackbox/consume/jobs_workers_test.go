//go:build long

package consume_test

import (
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// withBacklog makes the topic a job queue with the jobs a and b, and leaves its group without configs.
func (q topic) withBacklog(workers ...string) {
	q.Must(q.AlterGroupConfigs(q.T.Context(), q.name, queentype.GroupConfigChange{Replace: true}))
	q.merge(queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true), WorkerGroups: &workers})
	q.push("0", "ab")
}

// completeAs lets a group complete all that it gets.
func (q topic) completeAs(group, want string) {
	q.T.Helper()
	q.popWith(queentype.PopRequest{Queue: q.name, Group: group, Batch: 9, AutoAck: true}, want)
}

func (q topic) seekTo(to queentype.SeekTo) {
	q.T.Helper()
	q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "", to)))
}

func (q topic) resetShareGroup(offset int64) {
	q.T.Helper()
	errs, err := q.AlterShareOffsets(q.T.Context(), q.name, store.Fence{}, []queentype.ShareOffset{{Partition: q.at(0), Start: offset}})
	q.Must(err, errs[0])
}

func (q topic) popNew(ordered bool) {
	q.T.Helper()
	q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Ordered: &ordered, FromEnd: true}, "")
}

// lateStarts has each way in which a group can start after the backlog.
var lateStarts = map[string]func(topic){
	"new and ordered":   func(q topic) { q.popNew(true) },
	"new and unordered": func(q topic) { q.popNew(false) },
	"a seek": func(q topic) {
		q.seekTo(queentype.SeekTo{End: true})
		q.completeAs(q.name, "")
	},
	"a seek after an empty pop": func(q topic) {
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1"}, "")
		q.seekTo(queentype.SeekTo{End: true})
	},
	"several seeks": func(q topic) {
		q.seekTo(queentype.SeekTo{Start: true})
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1"}, "")
		q.seekTo(queentype.SeekTo{Start: true})
		q.seekTo(queentype.SeekTo{End: true})
	},
	"a seek of a new share group": func(q topic) {
		q.resetShareGroup(0)
		q.seekTo(queentype.SeekTo{End: true})
	},
	"Kafka resets of an HTTP group": func(q topic) {
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1", Ordered: new(true)}, "")
		q.commitAs(q.name, 0)
		q.commitAs(q.name, 2)
	},
	"a moved subscription": func(q topic) {
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1"}, "")
		q.Must(q.SetSubscription(q.T.Context(), q.name, enginetest.Query[time.Time](q.T, q.DB, `SELECT clock_timestamp()`)))
	},
	"a conversion": func(q topic) {
		q.seekTo(queentype.SeekTo{End: true})
		q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Ordered: new(true)}, "")
		q.Must(enginetest.ErrorOf(q.ConvertGroup(q.T.Context(), q.name, q.name, queentype.Conversion{})))
	},
	"a share group at latest": func(q topic) {
		q.set("share.auto.offset.reset", "latest")
		q.Want(q.fetch("m", 9), "")
	},
	"a reset of a new share group": func(q topic) { q.resetShareGroup(2) },
}

func TestAStartIsNotACompletion(t *testing.T) {
	t.Parallel()
	cases := map[string]func(topic){}
	for name, start := range lateStarts {
		cases[name+" keeps the backlog for other workers"] = func(q topic) {
			q.withBacklog()
			start(q)
			q.Want(q.logStart(), 0)
			q.Want(q.outcomes("ab"), "[finished:skipped finished:skipped]")
			q.completeAs("", "a1 b1")
			q.Want(q.logStart(), 2)
			q.Want(q.outcomes("ab"), "[finished:skipped finished:skipped]")
			q.Want(q.expired(), 0)
		}
		cases[name+" keeps it with deleteCompleted alone"] = func(q topic) {
			q.withBacklog()
			q.merge(queentype.OptionsPatch{Order: new(queentype.OrderPartition)})
			start(q)
			q.Want(q.logStart(), 0)
			q.commitAs("reader", 2)
			q.Want(q.logStart(), 0)
			q.completeAs("", "a1 b1")
			q.Want(q.logStart(), 2)
		}
		cases[name+" of a named worker keeps it from all"] = func(q topic) {
			q.withBacklog(q.name, "workers")
			start(q)
			q.completeAs("workers", "a1 b1")
			q.Want(q.logStart(), 0)
			q.seekTo(queentype.SeekTo{Start: true})
			q.Want(q.outcomes("ab"), "[waiting: waiting:]")
			q.outliveRetention()
			q.Want(q.logStart(), 2)
			q.Want(q.outcomes("ab"), "[finished:expired finished:expired]")
		}
	}
	cases["the default group's first seek keeps the backlog"] = func(q topic) {
		q.withBacklog()
		q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), "", q.name, "", queentype.SeekTo{End: true})))
		q.Want(q.logStart(), 0)
		q.completeAs("reader", "a1 b1")
		q.Want(q.logStart(), 0)
	}
	runCases(t, cases)
}

// Release 0.7.0 has stored such subscriptions.
func TestAGroupThatStartsInTheFuture(t *testing.T) {
	t.Parallel()
	subscribe := func(q topic, kind string) {
		q.Exec(`INSERT INTO subscriptions (queue_id, group_name, created_at, kind)
			SELECT id, name, now() + interval '1 hour', $2 FROM queues WHERE name = $1 ON CONFLICT DO NOTHING`, q.name, kind)
	}
	cases := map[string]func(topic){}
	for kind, ordered := range map[string]bool{"ordered": true, "unordered": false} {
		pop := func(q topic, want string) {
			q.T.Helper()
			subscribe(q, kind)
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Ordered: &ordered, Batch: 9, AutoAck: true}, want)
		}
		cases["gets no earlier job, "+kind] = func(q topic) {
			for _, id := range []string{"a", "b", "c"} {
				pop(q, "")
				q.push("0", id)
			}
			pop(q, "")
			q.Must(q.SetSubscription(q.T.Context(), q.name, enginetest.Query[time.Time](q.T, q.DB, `SELECT clock_timestamp()`)))
			q.push("0", "d")
			pop(q, "d1")
			q.Want(q.outcomes("cd"), "[finished:skipped finished:completed]")
		}
		cases["starts at once after a seek, "+kind] = func(q topic) {
			pop(q, "")
			q.seekTo(queentype.SeekTo{End: true})
			q.withBacklog(q.name)
			pop(q, "a1 b1")
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
			q.Want(q.logStart(), 2)
		}
	}
	cases["starts at once after a Kafka commit"] = func(q topic) {
		subscribe(q, "ordered")
		q.completeAs(q.name, "")
		q.commitAs(q.name, 0)
		q.push("0", "a")
		q.completeAs(q.name, "a1")
		q.Want(q.outcomes("a"), "[finished:completed]")
	}
	runCases(t, cases)
}

func TestWorkersThatStartLate(t *testing.T) {
	t.Parallel()
	rewinds := func(rewind func(topic)) func(topic) {
		return func(q topic) {
			q.withBacklog(q.name)
			q.popNew(true)
			rewind(q)
			q.completeAs(q.name, "a1 b1")
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
			q.Want(q.logStart(), 2)
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
		}
	}
	runCases(t, map[string]func(topic){
		"run the backlog after a seek":        rewinds(func(q topic) { q.seekTo(queentype.SeekTo{Start: true}) }),
		"run the backlog after a Kafka reset": rewinds(func(q topic) { q.commitAs(q.name, 0) }),
		"start earlier after a move that records no start, as those of 0.6.0": func(q topic) {
			q.withBacklog(q.name)
			q.popNew(true)
			q.Exec(`DELETE FROM cursors WHERE group_name = $1`, q.name)
			q.Exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
				SELECT p.id, q.name, 0, true, now() FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = $1`, q.name)
			q.Want(enginetest.Query[int64](q.T, q.DB, `SELECT s.start_offset FROM log_partitions p, queues q, group_start(q.id, p.id, q.name) s
				WHERE q.id = p.queue_id AND q.name = $1 AND p.number = 0`, q.name), 0)
		},
		"go on after a purge": func(q topic) {
			q.withBacklog(q.name)
			q.popNew(false)
			q.push("0", "c")
			q.completeAs(q.name, "c1")
			q.Want(q.logStart(), 0)
			q.purge(0, 2, time.Time{})
			q.Want(q.logStart(), 3)
			q.Want(q.outcomes("abc"), "[finished:skipped finished:skipped finished:completed]")
		},
		"count the backlog that expires": func(q topic) {
			q.withBacklog(q.name)
			q.popNew(false)
			q.outliveRetention()
			q.Want([]int64{q.logStart(), q.expired()}, "[2 2]")
		},
		"get an open transaction": func(q topic) {
			q.merge(queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true), WorkerGroups: &[]string{q.name}})
			end := q.begin("t")
			q.popNew(false)
			end(true)
			q.completeAs(q.name, "t1")
			q.Want(q.logStart() > 0, true)
		},
		"keep their start if the subscription moves": func(q topic) {
			q.withBacklog(q.name)
			q.completeAs(q.name, "a1 b1")
			q.Must(q.SetSubscription(q.T.Context(), q.name, enginetest.Query[time.Time](q.T, q.DB, `SELECT clock_timestamp()`)))
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
			q.Want(q.logStart(), 2)
		},
		"keep the offsets that they have committed over Kafka": func(q topic) {
			q.withBacklog(q.name)
			q.commitAs(q.name, 0)
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, FromEnd: true, Batch: 9, AutoAck: true}, "a1 b1")
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
			q.Want(q.logStart(), 2)
		},
		"ignore a Kafka reset that a later one has overtaken": func(q topic) {
			q.withBacklog(q.name)
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1", Ordered: new(true)}, "")
			q.Exec(`SELECT offsets_commit($1, s.slot, s.epoch, c.serial, ARRAY[p.id], ARRAY[c.target], '{-1}', ARRAY[''::bytea], true, group_lock($1, false))
				FROM group_slots s, log_partitions p, (VALUES (2, 0::bigint), (1, 2)) c(serial, target)
				WHERE s.slot = 0 AND p.number = 0 AND p.queue_id = (SELECT id FROM queues WHERE name = $1) ORDER BY c.target`, q.name)
			q.completeAs(q.name, "a1 b1")
			q.Want(q.logStart(), 2)
		},
		"leave no rows": func(q topic) {
			q.withBacklog(q.name)
			q.seekTo(queentype.SeekTo{End: true})
			q.Want(q.rows("group_skips") > 0, true)
			q.Must(q.DeleteGroup(q.T.Context(), q.name, store.Fence{}))
			q.Want(q.rows("group_skips"), 0)
		},
	})
}

func TestASeekOfRunningWorkersDropsTheJobsThatItPasses(t *testing.T) {
	t.Parallel()
	runForBothKinds(t, map[string]func(jobs){"to the end": func(q jobs) {
		q.withBacklog(q.name)
		q.Must(q.settle(q.pop(1, "a1"), "a", queentype.AckCompleted))
		q.seekTo(queentype.SeekTo{End: true})
		q.Want(q.outcomes("ab"), "[finished:completed finished:skipped]")
		q.Want(q.logStart(), 2)
		q.Want(q.outcomes("ab"), "[finished:completed finished:skipped]")
		q.Want(q.expired(), 0)
	}, "back and forward": func(q jobs) {
		q.withBacklog(q.name)
		q.seekTo(queentype.SeekTo{Start: true})
		q.Must(q.settle(q.pop(1, "a1"), "a", queentype.AckCompleted))
		q.seekTo(queentype.SeekTo{Start: true})
		q.seekTo(queentype.SeekTo{End: true})
		q.Want(q.logStart(), 2)
	}, "while their first job runs": func(q jobs) {
		q.withBacklog(q.name)
		q.seekTo(queentype.SeekTo{Start: true})
		q.pop(1, "a1")
		q.seekTo(queentype.SeekTo{End: true})
		q.Want(q.logStart(), 2)
	}, "in a partition that is new to them": func(q jobs) {
		q.push("1", "x")
		q.completeAs(q.name, "x1")
		q.withBacklog(q.name)
		q.Must(enginetest.ErrorOf(q.Seek(q.T.Context(), q.name, q.name, "0", queentype.SeekTo{End: true})))
		q.Want(q.logStart(), 2)
	}})
}

func TestANewShareGroupStartsAtTheOldestJob(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"in a job queue": func(q topic) {
			q.withBacklog(q.name)
			q.Want(q.fetch("m", 9), "0-1x1 b0 b1")
			q.Want(q.logStart(), 0)
			q.Must(q.ack("m", acks(0, 1, queentype.ShareAccept)))
			q.Want(q.logStart(), 2)
			q.Want(q.outcomes("ab"), "[finished:completed finished:completed]")
		},
		"and keeps it after a reset that includes a queue which it has read": func(q topic) {
			unread := newTopic(q.StoredLog, q.other, q.name+"-unread")
			unread.withBacklog(q.name)
			q.withBacklog(q.name)
			q.Want(q.fetch("m", 9), "0-1x1 b0 b1")
			q.Must(q.ack("m", acks(0, 1, queentype.ShareAccept)))
			q.push("0", "c")
			errs, err := q.AlterShareOffsets(q.T.Context(), q.name, store.Fence{}, []queentype.ShareOffset{{Partition: q.at(0), Start: 3}, {Partition: unread.at(0), Start: 2}})
			q.Must(err, errs[0], errs[1])
			q.Want([]int64{q.logStart(), unread.logStart()}, "[3 0]")
		},
		"and drops it by a reset back and forward": func(q topic) {
			q.withBacklog(q.name)
			q.Want(q.fetch("m", 9), "0-1x1 b0 b1")
			q.Must(q.ack("m", acks(0, 1, queentype.ShareRelease)))
			q.resetShareGroup(0)
			q.resetShareGroup(2)
			q.Want(q.logStart(), 2)
		},
		"but not in a plain topic": func(q topic) {
			q.withBacklog()
			q.merge(queentype.OptionsPatch{Order: new(queentype.OrderPartition)})
			q.Want(q.fetch("m", 9), "")
		},
	})
}

func TestAJobQueueWaitsForItsWorkersAndEveryReader(t *testing.T) {
	t.Parallel()
	runCases(t, map[string]func(topic){
		"before they start": func(q topic) {
			q.withBacklog(q.name)
			q.merge(queentype.OptionsPatch{RetentionGroups: &[]string{"audit"}})
			q.completeAs("audit", "a1 b1")
			q.Want(q.logStart(), 0)
			q.Want(q.outcomes("ab"), "[waiting: waiting:]")
			q.wantErr(enginetest.ErrorOf(q.CancelJob(q.T.Context(), q.ref("a"))), queentype.ErrUnknownGroup)
			q.completeAs(q.name, "a1 b1")
			q.Want(q.logStart(), 2)
		},
		"after one is deleted": func(q topic) {
			q.withBacklog(q.name)
			q.completeAs("audit", "a1 b1")
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "1"}, "")
			q.Must(q.DeleteGroup(q.T.Context(), q.name, store.Fence{}))
			q.Want(q.logStart(), 0)
		},
		"and for retentionGroups, and any other group until it is deleted": func(q topic) {
			q.withBacklog(q.name)
			q.merge(queentype.OptionsPatch{RetentionGroups: &[]string{"audit"}})
			q.popWith(queentype.PopRequest{Queue: q.name, Group: "look", Partition: "1"}, "")
			q.completeAs(q.name, "a1 b1")
			q.Want(q.logStart(), 0)
			q.completeAs("audit", "a1 b1")
			q.Want(q.logStart(), 0)
			q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: "look", Queue: q.name}))
			q.Want([]int64{q.logStart(), q.expired()}, "[2 0]")
		},
		"also with retentionGroups alone": func(q topic) {
			q.withBacklog(q.name)
			q.merge(queentype.OptionsPatch{DeleteCompleted: new(false), RetentionGroups: &[]string{q.name}})
			q.popWith(queentype.PopRequest{Queue: q.name, Group: "look", Partition: "1"}, "")
			q.completeAs(q.name, "a1 b1")
			q.Want(q.logStart(), 0)
			q.completeAs("look", "a1 b1")
			q.Want(q.logStart(), 2)
		},
		"such as a Kafka group that has committed only in another partition": func(q topic) {
			got, err := q.CommitOffsets(q.T.Context(), "elsewhere", store.Fence{}, []queentype.Cursor{{Partition: q.at(1), Epoch: -1}})
			q.Must(err, got[0].Err)
			q.withBacklog(q.name)
			q.completeAs(q.name, "a1 b1")
			q.Want(q.logStart(), 0)
			q.commitAs("elsewhere", 2)
			q.Want(q.logStart(), 2)
		},
		"or that has yet to commit": func(q topic) {
			q.push("1", "x")
			q.Must(q.SubscribeKafkaGroup(q.T.Context(), "joined", []queentype.QueueRef{{Name: q.name}}))
			q.withBacklog(q.name)
			q.popWith(queentype.PopRequest{Queue: q.name, Group: q.name, Partition: "0", Batch: 9, AutoAck: true}, "a1 b1")
			q.Want(q.logStart(), 0)
			q.Must(q.DeleteGroupOffsets(q.T.Context(), queentype.GroupDeletion{Group: "joined", Queue: q.name}))
			q.Want(q.logStart(), 2)
		},
		"which may be a Kafka consumer group": func(q topic) {
			q.withBacklog(q.name)
			for group, want := range map[string]int{q.name: 0, "other": -1} {
				got, err := q.FetchOffsets(q.T.Context(), group, []queentype.PartitionRef{q.at(0)})
				q.Must(err)
				q.Want(got[0].Offset, want)
			}
			q.commitAs(q.name, 2)
			q.Want(q.logStart(), 2)
		},
		"which have no Kafka offsets if they are unordered": func(q topic) {
			q.withBacklog(q.name)
			q.completeAs(q.name, "a1 b1")
			got, err := q.FetchOffsets(q.T.Context(), q.name, []queentype.PartitionRef{q.at(0)})
			q.Must(err)
			q.Want(got[0].Offset, -1)
		},
		"whose unfinished jobs keep their ids": func(q topic) {
			q.untilCompleted(false)
			q.withBacklog(q.name)
			q.completeAs("audit", "a1 b1")
			q.Want(q.pushed("0", "a"), queentype.Duplicate)
			q.commitAs(q.name, 1)
			q.Want([]queentype.PushStatus{q.pushed("0", "a"), q.pushed("0", "b")}, []queentype.PushStatus{queentype.Queued, queentype.Duplicate})
		},
		"also after another option has changed": func(q topic) {
			q.withBacklog("", q.name)
			got, err := q.Configure(q.T.Context(), q.name, queentype.OptionsPatch{Merge: true, DeleteCompleted: new(true)})
			q.Must(err)
			q.Want(got.Queue.Options.WorkerGroups, []string{"", q.name})
			q.completeAs("audit", "a1 b1")
			q.Want(q.logStart(), 0)
		},
	})
}

func TestAKafkaGroupThatBecomesAWorkerHasNotRunEarlierJobs(t *testing.T) {
	t.Parallel()
	name := func(q topic) { q.merge(queentype.OptionsPatch{WorkerGroups: &[]string{q.name}}) }
	join := func(q topic) {
		q.Exec(`INSERT INTO group_records (slot, group_id, key, value) VALUES (63, convert_to($1, 'UTF8'), 1, '')`, q.name)
	}
	keeps := func(q topic) {
		q.push("0", "c")
		q.commitAs(q.name, 3)
		q.Want(q.logStart(), 0)
		q.Want(q.outcomes("abc"), "[finished:skipped finished:skipped finished:committed]")
	}
	runCases(t, map[string]func(topic){
		"until they are purged": func(q topic) {
			q.withBacklog()
			q.commitAs(q.name, 2)
			name(q)
			keeps(q)
			q.purge(0, 2, time.Time{})
			q.Want(q.logStart(), 3)
		},
		"until it is moved back": func(q topic) {
			q.withBacklog()
			q.commitAs(q.name, 2)
			name(q)
			keeps(q)
			q.commitAs(q.name, 0)
			q.commitAs(q.name, 3)
			q.Want(q.logStart(), 3)
		},
		"if its member has yet to commit": func(q topic) {
			q.withBacklog()
			join(q)
			name(q)
			keeps(q)
		},
		"unless it is at the oldest job": func(q topic) {
			q.withBacklog()
			q.commitAs(q.name, 0)
			name(q)
			q.commitAs(q.name, 2)
			name(q)
			q.Want(q.logStart(), 2)
		},
		"unless a seek has set its start": func(q topic) {
			q.withBacklog()
			q.seekTo(queentype.SeekTo{Start: true})
			q.commitAs(q.name, 2)
			name(q)
			q.Want(q.logStart(), 2)
		},
	})
}
