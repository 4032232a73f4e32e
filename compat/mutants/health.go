package main

func init() {
	const (
		machine  = "queen/internal/health/machine.go"
		writes   = "./queen/internal/blackbox/write"
		consumes = "./queen/internal/blackbox/consume"
		beats    = "kafkawire/heartbeat_wait.go"
		commits  = "queen/internal/groups/offsets_commit.go"
		stuck    = "TestOnlyTheStuckSessionsOfThisInstallationAreEnded"
		resumed  = "TestAResumedBrokerRunsNoRequestFromBeforeItWasDropped"
	)
	add := func(name, pkg, test, file, from, to string) {
		register(mutant{name: "health: " + name, pkg: pkg, test: test, changes: []change{{file, from, to}}})
	}
	add("a skipped batch counts as stored", writes, "TestAnOvertakenFirstBatchIsNeverReportedAsStored", "queen/internal/writer/results.go", "if e.fromZero {", "if true {")
	add("a later batch comes first", writes, "TestAnOvertakenFirstBatchIsNeverReportedAsStored", "queen/internal/writer/prepare.go", "e.fromZero && e.info.BaseSequence > 0 || ", "")
	add("a push is stored after its timeout", writes, "TestRetriesWithoutAHeartbeatAddNoCopies", "queen/internal/writer/stale.go", "case !e.wanted(now):", "case false:")
	add("a batch is stored behind a failed one", writes, "TestBatchesWaitForAHeartbeatInOrderUnlessAnEarlierOneHasFailed", "queen/internal/writer/stale.go", "o.halt != nil && isRetriable(err)", "false")
	add("a timeout halts no batch", "./kafkawire", "TestATimeoutHaltsThePartitionUntilTheClientPauses", "kafkawire/produce.go", "errors.Is(err, queentype.ErrTimedOut)", "false")
	add("a locked partition keeps a flusher", writes, "TestLockedPartitionsTakeTurnsWithTheirFlushes", "queen/internal/writer/send.go", "&& dbcall.IsLockTimeout(err)", "&& false")
	add("a shutdown gives up on acks=0", "./compat/chaos", "TestAStoppingBrokerStoresTheBatchesWithoutAcks", "queen/internal/writer/stale.go", "if once {", "if false {")
	add("a shutdown leaves acks=0 unread", "./kafkawire", "TestAStoppingServerReadsABacklog", "kafkawire/produce_no_acks.go", "if c.noAcks.awaitsFrame.Load()", "if true")
	add("acks=0 holds up a shutdown", "./kafkawire", "TestAStoppingServerDisconnectsAProducer", "kafkawire/produce_no_acks.go", "left -= readerSample", "left -= readerSample / 4")
	add("a session expires during a slow offset commit", "./kafkawire", "TestASessionDoesNotExpireDuringASlowOffset", beats, "c.ctx, m.group, fence, m.id)", `c.ctx, m.group, fence, "")`)
	add("a session expires during a slow transactional commit", "./kafkawire", "TestASessionDoesNotExpireDuringASlowTxn", "kafkawire/txn_offset_commit.go", "fence, req.MemberID)()", `fence, "")()`)
	add("a session expires during its own heartbeat", "./kafkawire", "TestASessionDoesNotExpireDuringASlowConsumer", "kafkawire/consumer_group_heartbeat.go", "fence, heartbeat.MemberID)()", `fence, "")()`)
	add("a hanging commit holds up a heartbeat", "./kafkawire", "TestHangingRequestsYield", beats, "if !limited {", "if !limited || true {")
	add("a backlog of commits holds up a heartbeat", "./kafkawire", "TestHangingRequestsYield", beats, "if m.run.yielded ||", "if")
	add("commits with pauses count as a backlog", "./kafkawire", "TestSlowOffsetCommitsSucceed", beats, "m.run = requestRun{}", "")
	add("the last commit of a consumer yields", "./kafkawire", "TestTheCommitsOfAMemberThatHasDisconnected", beats, "if c.ctx.Err() == nil {", "if true {")
	add("a member without heartbeats cannot commit", "./kafkawire", "TestAMemberWithoutHeartbeats", beats, "slowRequest), left > 0", "slowRequest), true")
	add("a backlog of commits waits for a stall", "./kafkawire", "TestAnOffsetCommitWaitsForAStall", beats, "case <-c.opened:", "case <-c.done:")
	add("a forwarded commit waits for a stall", "./kafkawire", "TestAForwardedCommitDoesNotWait", beats, "!c.peer && ", "")
	add("a slow commit sends its client away", "./kafkawire", "TestACommitThatFailsAfterAWait", "kafkawire/offset_commit.go", ">= slowRequest", ">= time.Hour")
	add("a commit fails at its first lock timeout", consumes, "TestCommitOutlastsALockTimeout", commits, "!errors.Is(err, store.ErrUnavailable) ||", "true ||")
	add("an abandoned commit is interrupted", consumes, "TestAbandonedCommitIsStored", commits, "ctx := svc.ctx", "ctx := request")
	add("each retry of a commit takes a connection", consumes, "TestAbandonedCommitIsStored", commits, "svc.order.abandonedBefore(w)", "svc.order.abandonedBefore(w)[:0]")
	add("an abandoned commit undoes a reset", consumes, "TestAbandonedCommitDoesNotUndo", commits, "true, proceed)", "true, nil)")
	add("a retried commit undoes a reset", consumes, "TestRetriedCommitDoesNotUndo", commits, "afterReset && retries > 0", "false")
	add("blocked producers take all memory", "./kafkawire", "TestTenBlockedProducers", "kafkawire/request_memory.go", "pool.Size()/2", "pool.Size()-m[i].Load()")
	add("a forwarded write outlives its lease", writes, "TestSQLRefusesAForwardedWriteAfterItsLease", "queen/internal/health/fence.go", "; !by.IsZero()", "; false")
	add("a slow heartbeat expires on arrival", writes, "TestWritesAreSentHoweverSlowTheHeartbeatsCommit", "queen/internal/cluster/round.go", "slow && !b.isResigned()", "slow && false")
	add("a dropped broker is forgotten", "./queen/internal/health", "TestNoClientStaysAtABrokerThatCannotCommitWhileAnotherCan", machine, "p.Dropped && p.State == Unknown", "p.Dropped")
	add("a replaced broker runs its old requests", "./queen/internal/health", "TestAPausedSoleBrokerIsCutOffOnlyIfAnotherHasStartedMeanwhile", machine, "m.sole && expired", "false && expired")
	add("a write outlives its term", writes, "TestAWriteFromBeforeACutOffIsNotSentAfterwards", "queen/internal/writer/stale.go", "e.term != nil && e.term.Err() != nil", "false")
	add("SQL accepts a late write", writes, "TestSQLRefusesTheWritesOfADroppedBroker", "refuse_late_write.sql", "IF statement_timestamp() >= p_deadline", "IF false")
	add("a connection outlives its term", "./compat/chaos", resumed, "queen/internal/httpapi/connection.go", "term = opened", "_ = opened")
	add("an outage cuts off all brokers", "./queen/internal/health", "TestAnOutageCutsOffOnlyABrokerThatDoesNotReturn", machine, " && !m.inOutage(now, f)", "")
	add("a slow broker flaps", "./queen/internal/health", "TestOnlyABrokerThatIsSlowerThanTheOthersIsDegraded", machine, ">= degradedMin", ">= 0")
	add("an application's session is ended", "./queen/internal/blackbox/storage", stuck, "store/query/connection.sql", " AND a.application_name LIKE 'queen/%'", "")
	add("a reader's session is spared", "./queen/internal/blackbox/storage", stuck, "store/query/connection.sql", " OR held.only_hashes IS NOT TRUE", "")
	add("a long read is ended", "./queen/internal/blackbox/storage", stuck, "store/query/connection.sql", "held.only_hashes IS NOT TRUE", "true")
}
