import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;

/** The steps of Api that administer the cluster, its topics and its users. */
record ApiAdmin(Api api, Admin admin) {
    void addSteps() {
        api.step("admin-cluster", this::cluster);
        api.step("admin-topics", this::topics);
        api.step("admin-topic-ids", this::topicIds);
        api.step("admin-offsets", this::offsets);
        api.step("admin-configs", this::configs);
        api.step("admin-replicas", this::replicas);
        api.step("admin-log-dirs", this::logDirs);
        api.step("admin-quotas", this::quotas);
        api.step("admin-users", this::users);
        api.step("admin-acls", this::acls);
        api.step("admin-delegation-tokens", this::delegationTokens);
    }

    int broker() throws Exception {
        return Api.only(admin.describeCluster().nodes().get()).id();
    }

    void cluster() throws Exception {
        var cluster = admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true).includeFencedBrokers(true));
        Api.equal(cluster.controller().get().id(), broker());
        Api.equal(cluster.clusterId().get().isEmpty(), false);
        Api.equal(cluster.authorizedOperations().get().contains(AclOperation.ALTER), true);
        Api.equal(admin.describeFeatures().featureMetadata().get().finalizedFeatures().get("transaction.version").maxVersionLevel(), (short) 2);
        Api.equal(admin.metrics().isEmpty(), false);
    }

    void topics() throws Exception {
        String name = api.topic().topic();
        var names = List.of(name);
        Api.fails(TopicExistsException.class, () -> admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get());
        var unmade = new NewTopic("unmade", Map.of(0, List.of(broker()))).configs(Map.of("retention.ms", "5000"));
        Api.equal(admin.createTopics(List.of(unmade), new CreateTopicsOptions().validateOnly(true)).config("unmade").get().get("retention.ms").value(), "5000");
        Api.fails(UnknownTopicOrPartitionException.class, () -> admin.describeTopics(List.of("unmade")).allTopicNames().get());
        Api.equal(admin.describeTopics(List.of()).allTopicNames().get(), Map.of());

        admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get();
        admin.createPartitions(Map.of(name, NewPartitions.increaseTo(3, List.of(List.of(broker()))))).all().get();
        Api.fails(InvalidPartitionsException.class, () -> admin.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get());
        var paged = new DescribeTopicsOptions().partitionSizeLimitPerResponse(2);
        Api.eventually(() -> admin.describeTopics(names, paged).allTopicNames().get().get(name).partitions().size(), 3);

        Api.equal(admin.listTopics().names().get().contains(name), true);
        admin.deleteTopics(names).all().get();
        Api.eventually(() -> admin.listTopics().names().get().contains(name), false);
        Api.fails(UnknownTopicOrPartitionException.class, () -> admin.deleteTopics(names, new DeleteTopicsOptions()).all().get());
    }

    void topicIds() throws Exception {
        String name = api.topic().topic();
        var id = admin.listTopics().namesToListings().get().get(name).topicId();
        var ids = TopicCollection.ofTopicIds(List.of(id));
        var described = admin.describeTopics(ids).allTopicIds().get().get(id);
        Api.equal(described.name(), name);
        Api.equal(Api.only(described.partitions()).leader().id(), broker());
        admin.deleteTopics(ids).all().get();
        Api.eventually(() -> admin.listTopics().names().get().contains(name), false);
        Api.fails(UnknownTopicIdException.class, () -> admin.describeTopics(ids).allTopicIds().get());
        Api.fails(UnknownTopicIdException.class, () -> admin.deleteTopics(ids).all().get());
    }

    void offsets() throws Exception {
        var tp = api.topic("a", "b", "c");
        Api.equal(api.offset(tp, OffsetSpec.latest()), 3L);
        Api.equal(api.offset(tp, OffsetSpec.maxTimestamp()), 2L);
        Api.equal(api.offset(tp, OffsetSpec.forTimestamp(Api.TIME + 1)), 1L);
        Api.equal(api.offset(tp, OffsetSpec.forTimestamp(Api.TIME + 3)), -1L);
        Api.equal(api.offset(tp, OffsetSpec.earliestLocal()), 0L);
        Api.equal(api.offset(tp, OffsetSpec.latestTiered()), -1L);
        Api.equal(admin.deleteRecords(Map.of(tp, RecordsToDelete.beforeOffset(2))).lowWatermarks().get(tp).get().lowWatermark(), 2L);
        Api.equal(api.offset(tp, OffsetSpec.earliest()), 2L);
        Api.fails(OffsetOutOfRangeException.class, () -> admin.deleteRecords(Map.of(tp, RecordsToDelete.beforeOffset(4))).all().get());
    }

    @SuppressWarnings("removal")
    void configs() throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, api.topic().topic());
        api.alter(topic, OpType.APPEND, "cleanup.policy", "compact", "delete,compact");
        api.alter(topic, OpType.SUBTRACT, "cleanup.policy", "delete", "compact");
        api.alter(topic, OpType.DELETE, "cleanup.policy", null, "delete");
        api.alter(topic, OpType.SET, "retention.ms", "5000", "5000");
        api.alter(topic, OpType.DELETE, "retention.ms", "", "604800000");
        Api.fails(InvalidConfigurationException.class, () -> api.alter(topic, OpType.SET, "retention.ms", "soon", null));
        var cluster = new ConfigResource(ConfigResource.Type.BROKER, "");
        api.alter(cluster, OpType.SET, "log.retention.ms", "86400000", "86400000");
        api.alter(cluster, OpType.DELETE, "log.retention.ms", null, null);
        var broker = new ConfigResource(ConfigResource.Type.BROKER, "" + broker());
        Api.equal(admin.describeConfigs(List.of(broker)).all().get().get(broker).get("node.id").value(), broker.name());
        Api.equal(admin.listConfigResources().all().get().containsAll(List.of(topic, broker)), true);
        Api.equal(admin.listClientMetricsResources().all().get().size(), 0);
    }

    void replicas() throws Exception {
        var tp = api.topic();
        Api.fails(ElectionNotNeededException.class, () -> admin.electLeaders(ElectionType.PREFERRED, Set.of(tp)).all().get());
        Api.equal(admin.electLeaders(ElectionType.UNCLEAN, null).partitions().get(), Map.of());
        admin.alterPartitionReassignments(Map.of(tp, Optional.of(new NewPartitionReassignment(List.of(broker()))))).all().get();
        Api.fails(NoReassignmentInProgressException.class, () -> admin.alterPartitionReassignments(Map.of(tp, Optional.empty())).all().get());
        Api.equal(admin.listPartitionReassignments().reassignments().get(), Map.of());
        Api.equal(admin.listPartitionReassignments(Set.of(tp)).reassignments().get(), Map.of());
    }

    void logDirs() throws Exception {
        var tp = api.topic("a");
        var replica = new TopicPartitionReplica(tp.topic(), 0, broker());
        var dir = Api.only(admin.describeLogDirs(List.of(broker())).allDescriptions().get().get(broker()).entrySet());
        Api.equal(dir.getValue().replicaInfos().get(tp).size(), 69L); // a batch header of 61 bytes and the record
        Api.equal(admin.describeReplicaLogDirs(List.of(replica)).all().get().get(replica).getCurrentReplicaLogDir(), dir.getKey());
        admin.alterReplicaLogDirs(Map.of(replica, dir.getKey())).all().get();
        Api.fails(LogDirNotFoundException.class, () -> admin.alterReplicaLogDirs(Map.of(replica, "/missing")).all().get());
    }

    void quotas() throws Exception {
        for (String user : Arrays.asList("alice", null)) { // null is the default user
            var entity = new ClientQuotaEntity(Collections.singletonMap("user", user));
            var filter = user == null ? ClientQuotaFilterComponent.ofDefaultEntity("user") : ClientQuotaFilterComponent.ofEntity("user", user);
            setQuota(entity, 1e9);
            Api.eventually(() -> admin.describeClientQuotas(ClientQuotaFilter.containsOnly(List.of(filter))).entities().get(),
                Map.of(entity, Map.of("producer_byte_rate", 1e9)));
            setQuota(entity, null);
            Api.eventually(() -> admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get(), Map.of());
        }
    }

    void setQuota(ClientQuotaEntity entity, Double rate) throws Exception {
        admin.alterClientQuotas(List.of(new ClientQuotaAlteration(entity, List.of(new ClientQuotaAlteration.Op("producer_byte_rate", rate))))).all().get();
    }

    void users() throws Exception {
        var credential = new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096);
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion("alice", credential, UUID.randomUUID().toString()))).all().get();
        Api.eventually(() -> admin.describeUserScramCredentials().users().get().contains("alice"), true);
        Api.equal(admin.describeUserScramCredentials(List.of("alice")).description("alice").get().credentialInfos(), List.of(credential));
        admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion("alice", credential.mechanism()))).all().get();
        Api.eventually(() -> admin.describeUserScramCredentials(List.of()).users().get().contains("alice"), false);
        Api.fails(ResourceNotFoundException.class, () -> admin.describeUserScramCredentials(List.of("alice")).description("alice").get());
    }

    void acls() throws Exception {
        var acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "private-", PatternType.PREFIXED),
            new AccessControlEntry("User:alice", "*", AclOperation.READ, AclPermissionType.ALLOW));
        admin.createAcls(List.of(acl)).all().get();
        Api.eventually(() -> List.copyOf(admin.describeAcls(AclBindingFilter.ANY).values().get()), List.of(acl));
        var matching = new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, "private-mail", PatternType.MATCH), AccessControlEntryFilter.ANY);
        Api.equal(Api.only(admin.deleteAcls(List.of(matching)).all().get()), acl);
        Api.eventually(() -> admin.describeAcls(acl.toFilter()).values().get().size(), 0);
    }

    /** Both brokers refuse tokens to a client that has not logged in. */
    void delegationTokens() {
        var refused = UnsupportedByAuthenticationException.class;
        Api.fails(refused, () -> admin.createDelegationToken().delegationToken().get());
        Api.fails(refused, () -> admin.renewDelegationToken(new byte[1]).expiryTimestamp().get());
        Api.fails(refused, () -> admin.expireDelegationToken(new byte[1]).expiryTimestamp().get());
        Api.fails(refused, () -> admin.describeDelegationToken().delegationTokens().get());
    }
}
