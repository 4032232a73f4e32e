import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;

/** The steps of Api for ShareConsumer, and for the administration of share groups. */
record ApiShareConsumer(Api api, Admin admin) {
    void addSteps() {
        api.step("share-acknowledge", this::acknowledge);
        api.step("share-admin", this::administer);
    }

    /** Fails on one value. Only such a record can be acknowledged by its offset. */
    static String deserialize(String topic, byte[] data) {
        String value = new String(data);
        if (value.equals("unreadable")) {
            throw new SerializationException(value);
        }
        return value;
    }

    ShareConsumer<String, String> member(TopicPartition tp) {
        var c = api.shareConsumer(ApiShareConsumer::deserialize, "group.id", tp.topic(), "max.poll.records", "1",
            "share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit");
        c.subscribe(List.of(tp.topic()));
        return c;
    }

    static ConsumerRecord<String, String> next(ShareConsumer<String, String> c, String value, int deliveries) throws Exception {
        var got = new ArrayList<ConsumerRecord<String, String>>();
        Steps.until(() -> "did not receive " + value, () -> {
            c.poll(Api.POLL).forEach(got::add);
            return !got.isEmpty();
        });
        var r = Api.only(got);
        Api.equal(List.of(r.value(), r.deliveryCount().orElseThrow().intValue()), List.of(value, deliveries));
        return r;
    }

    /** Returns the start offset of the topic's group, or null if it has none. */
    Long startOffset(TopicPartition tp) throws Exception {
        var info = admin.listShareGroupOffsets(Map.of(tp.topic(), new ListShareGroupOffsetsSpec())).all().get().get(tp.topic()).get(tp);
        return info == null ? null : info.startOffset();
    }

    ShareGroupDescription describe(String group) throws Exception {
        return admin.describeShareGroups(List.of(group)).all().get().get(group);
    }

    void acknowledge() throws Exception {
        var tp = api.topic("a");
        api.alter(new ConfigResource(ConfigResource.Type.GROUP, tp.topic()), AlterConfigOp.OpType.SET, "share.auto.offset.reset", "earliest", "earliest");
        var c = member(tp);
        Api.equal(c.subscription(), Set.of(tp.topic()));
        c.acknowledge(next(c, "a", 1), AcknowledgeType.RELEASE);
        Api.equal(Api.only(c.commitSync().values()), Optional.empty());
        c.acknowledge(next(c, "a", 2));
        Api.equal(Api.only(c.commitSync(Api.WAIT).values()), Optional.empty());
        Api.equal(c.acquisitionLockTimeoutMs(), Optional.of(30_000));
        // These are sent only now, because Apache Kafka may deliver a later record before a released one.
        try (var p = api.producer("linger.ms", "10000")) {
            List.of("unreadable", "b").forEach(value -> p.send(new ProducerRecord<>(tp.topic(), value)));
        }
        Api.fails(RecordDeserializationException.class, () -> next(c, "unreadable", 1));
        c.acknowledge(tp.topic(), 0, 1, AcknowledgeType.REJECT);
        c.acknowledge(next(c, "b", 1));

        var results = new HashMap<Long, String>();
        c.setAcknowledgementCommitCallback((offsets, e) -> Api.only(offsets.values()).forEach(o -> results.put(o, Objects.toString(e, "stored"))));
        c.commitAsync();
        Api.eventually(() -> {
            Api.equal(c.poll(Api.POLL).count(), 0);
            return results.get(2L);
        }, "stored");
        c.wakeup();
        Api.fails(WakeupException.class, () -> c.poll(Api.WAIT));
        c.unsubscribe();
        Api.eventually(() -> describe(tp.topic()).groupState(), GroupState.EMPTY);
        Api.equal(c.metrics().isEmpty(), false);
        c.close(Api.WAIT);
    }

    void administer() throws Exception {
        var tp = api.topic("a", "b");
        String group = tp.topic();
        admin.alterShareGroupOffsets(group, Map.of(tp, 1L)).all().get();
        Api.eventually(() -> startOffset(tp), 1L);
        try (var c = member(tp)) {
            c.acknowledge(next(c, "b", 1));
            c.commitSync();
            Api.equal(Api.only(describe(group).members()).assignment().topicPartitions(), Set.of(tp));
            Api.equal(admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream().anyMatch(g -> g.groupId().equals(group)), true);
            Api.fails(GroupNotEmptyException.class, () -> admin.deleteShareGroups(List.of(group)).all().get());
            Api.fails(GroupNotEmptyException.class, () -> admin.deleteShareGroupOffsets(group, Set.of(tp.topic())).all().get());
        }
        admin.deleteShareGroupOffsets(group, Set.of(tp.topic())).all().get();
        Api.equal(startOffset(tp), null);
        admin.deleteShareGroups(List.of(group)).all().get();
        Api.fails(GroupIdNotFoundException.class, () -> describe(group));
    }
}
