import java.util.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;

/** The steps of Api for Consumer with one group.protocol, and for the administration of its groups. */
@SuppressWarnings({"deprecation", "removal"})
record ApiConsumer(Api api, Admin admin, String protocol) {
    void addSteps() {
        api.step(protocol + "-lookups", this::lookups);
        api.step(protocol + "-positions", this::positions);
        api.step(protocol + "-commits", this::commits);
        api.step(protocol + "-subscriptions", this::subscriptions);
        api.step(protocol + "-members", this::members);
        api.step(protocol + "-group-offsets", this::groupOffsets);
        if (protocol.equals("classic")) {
            api.step("classic-enforce-rebalance", this::enforceRebalance);
        } else {
            api.step("consumer-subscription-pattern", this::subscriptionPattern);
        }
    }

    Consumer<String, String> member(TopicPartition tp) {
        return api.consumer("group.protocol", protocol, "group.id", tp.topic());
    }

    /** Tracks the partitions that a consumer owns. */
    static final class Listener implements ConsumerRebalanceListener {
        final Set<TopicPartition> owned = new HashSet<>();

        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            owned.addAll(partitions);
        }

        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            owned.removeAll(partitions);
        }
    }

    void lookups() throws Exception {
        var tp = api.topic("a", "b");
        var c = member(tp);
        Api.equal(c.partitionsFor(tp.topic()).size(), 1);
        Api.equal(c.partitionsFor(tp.topic(), Api.WAIT).size(), 1);
        Api.equal(c.listTopics().get(tp.topic()).size(), 1);
        Api.equal(c.listTopics(Api.WAIT).get(tp.topic()).size(), 1);
        Api.equal(c.beginningOffsets(List.of(tp)), Map.of(tp, 0L));
        Api.equal(c.beginningOffsets(List.of(tp), Api.WAIT), Map.of(tp, 0L));
        Api.equal(c.endOffsets(List.of(tp)), Map.of(tp, 2L));
        Api.equal(c.endOffsets(List.of(tp), Api.WAIT), Map.of(tp, 2L));
        Api.equal(c.offsetsForTimes(Map.of(tp, Api.TIME + 1)).get(tp).offset(), 1L);
        Api.equal(c.offsetsForTimes(Map.of(tp, Api.TIME + 2), Api.WAIT).get(tp), null);
        Api.equal(c.metrics().isEmpty(), false);
        c.close(Api.WAIT);
    }

    void positions() throws Exception {
        var tp = api.topic("a", "b", "c");
        var all = Set.of(tp);
        try (var c = member(tp)) {
            c.assign(all);
            c.seek(tp, 1);
            Api.receives(c, "b", "c");
            Api.equal(c.currentLag(tp), OptionalLong.of(0));
            c.seekToBeginning(all);
            Api.equal(c.position(tp), 0L);
            c.seekToEnd(all);
            Api.equal(c.position(tp, Api.WAIT), 3L);
            c.pause(all);
            c.seek(tp, new OffsetAndMetadata(2, c.offsetsForTimes(Map.of(tp, Api.TIME)).get(tp).leaderEpoch(), ""));
            Api.equal(c.paused(), all);
            Api.equal(c.poll(Api.POLL).count(), 0);
            c.resume(all);
            Api.receives(c, "c");
            c.seek(tp, 100); // out of range, so auto.offset.reset applies
            Api.receives(c, "a", "b", "c");
            c.wakeup();
            Api.fails(WakeupException.class, () -> c.poll(Api.WAIT));
        }
    }

    void commits() throws Exception {
        var tp = api.topic("a", "b", "c");
        var one = Map.of(tp, new OffsetAndMetadata(1, "note"));
        var errors = new ArrayList<Exception>();
        OffsetCommitCallback callback = (offsets, e) -> errors.add(e);
        try (var c = member(tp)) {
            c.subscribe(List.of(tp.topic()));
            Api.receives(c, "a", "b", "c");
            Api.equal(c.committed(Set.of(tp), Api.WAIT).get(tp), null);
            for (var commit : List.<Runnable>of(c::commitSync, () -> c.commitSync(Api.WAIT), c::commitAsync, () -> c.commitAsync(callback))) {
                commit.run();
                Api.eventually(() -> c.committed(Set.of(tp)).get(tp).offset(), 3L);
                c.commitSync(one);
                Api.equal(c.committed(Set.of(tp)), one);
            }
            c.commitAsync(Map.of(tp, new OffsetAndMetadata(2)), callback);
            Api.eventually(() -> c.committed(Set.of(tp)).get(tp).offset(), 2L);
            c.commitSync(one, Api.WAIT);
            Api.equal(errors, Arrays.asList(null, null));
        }
        try (var c = member(tp)) {
            c.subscribe(List.of(tp.topic()));
            Api.receives(c, "b", "c");
        }
    }

    void subscriptions() throws Exception {
        var tp = api.topic("a");
        var listener = new Listener();
        try (var c = member(tp)) {
            c.subscribe(List.of(tp.topic()), listener);
            Api.equal(c.subscription(), Set.of(tp.topic()));
            Api.receives(c, "a");
            Api.equal(listener.owned, Set.of(tp));
            c.unsubscribe();
            Api.equal(listener.owned, Set.of());
            c.subscribe(Pattern.compile(tp.topic() + ".*"), listener);
            Api.receives(c, "a");
            Api.equal(listener.owned, Set.of(tp));
            var other = api.topic("b");
            c.subscribe(Pattern.compile(other.topic()));
            Api.receives(c, "b");
            Api.equal(c.assignment(), Set.of(other));
        }
    }

    /** The broker evaluates this kind of pattern, so the client looks up its topics by id. */
    void subscriptionPattern() throws Exception {
        var tp = api.topic("a");
        var other = api.topic("b");
        var listener = new Listener();
        try (var c = member(tp)) {
            c.subscribe(new SubscriptionPattern(tp.topic() + ".*"), listener);
            Api.receives(c, "a");
            Api.equal(listener.owned, Set.of(tp));
            c.subscribe(new SubscriptionPattern(other.topic()));
            Api.receives(c, "b");
            Api.equal(c.assignment(), Set.of(other));
        }
        try (var c = member(tp)) {
            c.subscribe(new SubscriptionPattern("("));
            Api.fails(InvalidRegularExpression.class, () -> Api.receives(c, "a"));
        }
    }

    void enforceRebalance() throws Exception {
        var tp = api.topic("a");
        try (var c = member(tp)) {
            c.subscribe(List.of(tp.topic()));
            Api.receives(c, "a");
            for (var enforce : List.<Runnable>of(c::enforceRebalance, () -> c.enforceRebalance("a reason"))) {
                int generation = c.groupMetadata().generationId();
                enforce.run();
                Api.receives(c, "a"); // again, because nothing was committed
                Api.equal(c.groupMetadata().generationId(), generation + 1);
            }
            var group = admin.describeClassicGroups(List.of(tp.topic())).all().get().get(tp.topic());
            Api.equal(List.of(group.protocol(), group.protocolData(), group.state()), List.of("consumer", "range", ClassicGroupState.STABLE));
        }
    }

    ConsumerGroupDescription describe(String group) throws Exception {
        return admin.describeConsumerGroups(List.of(group)).all().get().get(group);
    }

    void members() throws Exception {
        var tp = api.topic("a");
        String group = tp.topic();
        Api.fails(GroupIdNotFoundException.class, () -> describe(group));
        var byInstanceId = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("one")));
        for (var removal : List.of(byInstanceId, new RemoveMembersFromConsumerGroupOptions())) {
            var c = api.consumer("group.protocol", protocol, "group.id", group, "group.instance.id", "one");
            c.subscribe(List.of(tp.topic()));
            Api.receives(c, "a");
            Api.eventually(() -> describe(group).groupState(), GroupState.STABLE);
            var member = Api.only(describe(group).members());
            Api.equal(List.of(member.consumerId(), member.groupInstanceId(), member.assignment().topicPartitions()),
                List.of(c.groupMetadata().memberId(), Optional.of("one"), Set.of(tp)));
            Api.equal(admin.listGroups().all().get().stream().filter(g -> g.groupId().equals(group)).toList(),
                List.of(new GroupListing(group, Optional.of(GroupType.parse(protocol)), "consumer", Optional.of(GroupState.STABLE))));
            Api.equal(admin.listConsumerGroups().all().get().stream().anyMatch(g -> g.groupId().equals(group)), true);
            Api.fails(GroupNotEmptyException.class, () -> admin.deleteConsumerGroups(List.of(group)).all().get());
            c.close(CloseOptions.timeout(Api.WAIT));
            Api.equal(describe(group).members().size(), 1);
            admin.removeMembersFromConsumerGroup(group, removal).all().get();
            Api.equal(describe(group).groupState(), GroupState.EMPTY);
        }
        Api.fails(UnknownMemberIdException.class, () -> admin.removeMembersFromConsumerGroup(group, byInstanceId).all().get());
        admin.deleteConsumerGroups(List.of(group)).all().get();
        Api.fails(GroupIdNotFoundException.class, () -> describe(group));
    }

    void groupOffsets() throws Exception {
        var tp = api.topic("a", "b");
        String group = tp.topic();
        var one = Map.of(tp, new OffsetAndMetadata(1, "note"));
        admin.alterConsumerGroupOffsets(group, one).all().get();
        try (var c = member(tp)) {
            c.subscribe(List.of(tp.topic()));
            Api.receives(c, "b");
            Api.equal(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get(), one);
            var none = new ListConsumerGroupOffsetsSpec().topicPartitions(List.of());
            Api.equal(admin.listConsumerGroupOffsets(Map.of(group, none)).all().get(), Map.of(group, Map.of()));
            Api.fails(UnknownMemberIdException.class, () -> admin.alterConsumerGroupOffsets(group, one).all().get());
            Api.fails(GroupSubscribedToTopicException.class, () -> admin.deleteConsumerGroupOffsets(group, Set.of(tp)).all().get());
        }
        admin.deleteConsumerGroupOffsets(group, Set.of(tp)).all().get();
        Api.equal(admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get(), Map.of());
    }
}
