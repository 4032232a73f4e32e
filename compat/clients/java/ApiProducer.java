import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;

/** The steps of Api for Producer, and for the administration of transactions. */
record ApiProducer(Api api, Admin admin) {
    void addSteps() {
        api.step("producer-send", this::send);
        api.step("producer-transactions", this::transactions);
        api.step("producer-describe-and-abort", this::describeAndAbort);
        api.step("producer-fence", this::fence);
    }

    void send() throws Exception {
        var tp = api.topic();
        var p = api.producer();
        Api.equal(Api.only(p.partitionsFor(tp.topic())).partition(), 0);
        var first = p.send(new ProducerRecord<>(tp.topic(), 0, Api.TIME, "key", "a")).get();
        Api.equal(List.of(first.offset(), first.timestamp()), List.of(0L, Api.TIME));
        var second = new CompletableFuture<Long>();
        p.send(new ProducerRecord<>(tp.topic(), null), (stored, e) -> second.complete(stored.offset()));
        p.flush();
        Api.equal(second.getNow(null), 1L);
        Api.fails(InvalidTopicException.class, () -> p.send(new ProducerRecord<>("two words", "a")).get());
        Api.equal(p.metrics().isEmpty(), false);
        p.close(Api.WAIT);
    }

    /** Returns a producer with one record in an open transaction. Its transactional id is the topic's name. */
    Producer<String, String> begin(TopicPartition tp) throws Exception {
        var p = api.producer("transactional.id", tp.topic());
        p.initTransactions();
        p.beginTransaction();
        p.send(new ProducerRecord<>(tp.topic(), "open")).get();
        return p;
    }

    long lastStable(TopicPartition tp) throws Exception {
        return admin.listOffsets(Map.of(tp, OffsetSpec.latest()), new ListOffsetsOptions(IsolationLevel.READ_COMMITTED)).partitionResult(tp).get().offset();
    }

    void transactions() throws Exception {
        var tp = api.topic();
        try (var p = begin(tp); var c = api.consumer("group.id", tp.topic(), "isolation.level", "read_committed")) {
            p.abortTransaction();
            p.beginTransaction();
            p.send(new ProducerRecord<>(tp.topic(), "committed"));
            var offsets = Map.of(tp, new OffsetAndMetadata(0, "note"));
            p.sendOffsetsToTransaction(offsets, c.groupMetadata());
            p.commitTransaction();
            Api.equal(c.committed(Set.of(tp)), offsets);
            c.assign(List.of(tp));
            Api.receives(c, "committed");
        }
    }

    void describeAndAbort() throws Exception {
        var tp = api.topic();
        String id = tp.topic();
        try (var p = begin(tp)) {
            var txn = admin.describeTransactions(List.of(id)).description(id).get();
            Api.equal(List.of(txn.state(), txn.topicPartitions()), List.of(TransactionState.ONGOING, Set.of(tp)));
            Api.fails(TransactionalIdNotFoundException.class, () -> admin.describeTransactions(List.of("missing")).all().get());
            var listing = new TransactionListing(id, txn.producerId(), TransactionState.ONGOING);
            Api.equal(admin.listTransactions().all().get().contains(listing), true);
            Api.equal(Api.only(admin.listTransactions(new ListTransactionsOptions().filterOnTransactionalIdPattern(id)).all().get()), listing);
            var state = Api.only(admin.describeProducers(List.of(tp)).partitionResult(tp).get().activeProducers());
            Api.equal(List.of(state.producerId(), state.currentTransactionStartOffset()), List.of(txn.producerId(), OptionalLong.of(0)));
            Api.equal(lastStable(tp), 0L);
            admin.abortTransaction(new AbortTransactionSpec(tp, state.producerId(), (short) state.producerEpoch(), state.coordinatorEpoch().orElse(0))).all().get();
            Api.eventually(() -> lastStable(tp), 2L);
        }
    }

    void fence() throws Exception {
        var tp = api.topic();
        try (var p = begin(tp)) {
            admin.fenceProducers(List.of(tp.topic())).all().get();
            Api.fails(ProducerFencedException.class, p::commitTransaction);
        }
        try (var p = begin(tp)) {
            admin.forceTerminateTransaction(tp.topic()).result().get();
            Api.fails(ProducerFencedException.class, p::commitTransaction);
        }
        Api.eventually(() -> lastStable(tp), 4L);
    }
}
