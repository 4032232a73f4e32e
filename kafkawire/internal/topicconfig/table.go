package topicconfig

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// table lists the topic configs of Kafka 4.x and the queen.* configs, sorted by name. The rows
// here are only stored as text; the configs that set a queue option come from the option table.
// Each accepts Kafka's whole range even where it has no effect, because tools such as
// MirrorMaker lose all configs of a topic when one is rejected.
var table = withOptions([]Config{
	{Name: "compression.gzip.level", Type: kmsg.ConfigTypeInt, Default: "-1", brokerName: "compression.gzip.level", min: -1, max: 9, Doc: levelDoc},
	{Name: "compression.lz4.level", Type: kmsg.ConfigTypeInt, Default: "9", brokerName: "compression.lz4.level", min: 1, max: 17, Doc: levelDoc},
	{Name: "compression.zstd.level", Type: kmsg.ConfigTypeInt, Default: "3", brokerName: "compression.zstd.level", min: -131072, max: 22, Doc: levelDoc},
	{Name: "errors.deadletterqueue.group.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: "No effect: rejected records become dead letters of their own topic."},
	{Name: "file.delete.delay.ms", Type: kmsg.ConfigTypeLong, Default: "60000", brokerName: "log.segment.delete.delay.ms", max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "flush.messages", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.flush.interval.messages", min: 1, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "flush.ms", Type: kmsg.ConfigTypeLong, Default: "9223372036854775807", brokerName: "log.flush.interval.ms", brokerUnset: true, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "follower.replication.throttled.replicas", Type: kmsg.ConfigTypeList, Doc: replicationDoc},
	{Name: "index.interval.bytes", Type: kmsg.ConfigTypeInt, Default: "4096", brokerName: "log.index.interval.bytes", max: math.MaxInt32, Doc: logFilesDoc},
	{Name: "leader.replication.throttled.replicas", Type: kmsg.ConfigTypeList, Doc: replicationDoc},
	{Name: "local.retention.bytes", Type: kmsg.ConfigTypeLong, Default: "-2", brokerName: "log.local.retention.bytes", min: -2, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "local.retention.ms", Type: kmsg.ConfigTypeLong, Default: "-2", brokerName: "log.local.retention.ms", min: -2, max: math.MaxInt64, Doc: localRetentionDoc},
	{
		Name: "max.decompressed.message.bytes", Type: kmsg.ConfigTypeInt, Default: strconv.Itoa(queentype.DecompressedBytesMax), brokerName: "max.decompressed.message.bytes",
		min: 1, max: math.MaxInt32,
		Doc: "The largest size of a batch after decompression. Values above 64 MiB act as 64 MiB.",
	},
	{
		Name: "min.insync.replicas", Type: kmsg.ConfigTypeInt, Default: "1", brokerName: "min.insync.replicas", min: 1, max: math.MaxInt32,
		Doc: replicationDoc,
	},
	{Name: "preallocate", Type: kmsg.ConfigTypeBoolean, Default: "false", brokerName: "log.preallocate", Doc: logFilesDoc},
	{
		Name: ReplicationFactorName, Type: kmsg.ConfigTypeInt, Default: "1", unlisted: true, min: 1, max: ReplicationFactorMax,
		Doc: "The number of replicas that Metadata lists. CreateTopics and reassignments set it, and DescribeConfigs omits it. It adds no copies of the data.",
	},
	{Name: "remote.copy.lag.bytes", Type: kmsg.ConfigTypeLong, Default: "-1", brokerName: "log.remote.copy.lag.bytes", min: -1, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "remote.copy.lag.ms", Type: kmsg.ConfigTypeLong, Default: "0", brokerName: "log.remote.copy.lag.ms", min: -1, max: math.MaxInt64, Doc: tieredStorageDoc},
	{Name: "remote.log.copy.disable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: tieredStorageDoc},
	{Name: "remote.log.delete.on.disable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: tieredStorageDoc},
	{Name: "remote.storage.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", Doc: "true selects tiered if queen.storage is default. No effect without an object store."},
	{Name: "segment.bytes", Type: kmsg.ConfigTypeInt, Default: "1073741824", brokerName: "log.segment.bytes", min: 14, max: math.MaxInt32, Doc: segmentBytesDoc},
	{Name: "segment.index.bytes", Type: kmsg.ConfigTypeInt, Default: "10485760", brokerName: "log.index.size.max.bytes", min: 4, max: math.MaxInt32, Doc: logFilesDoc},
	{Name: "segment.jitter.ms", Type: kmsg.ConfigTypeLong, Default: "0", brokerName: "log.roll.jitter.ms", brokerUnset: true, max: math.MaxInt64, Doc: logFilesDoc},
	{Name: "segment.ms", Type: kmsg.ConfigTypeLong, Default: "604800000", brokerName: "log.roll.ms", brokerUnset: true, min: 1, max: math.MaxInt64, Doc: segmentMsDoc},
	{Name: "unclean.leader.election.enable", Type: kmsg.ConfigTypeBoolean, Default: "false", brokerName: "unclean.leader.election.enable", Doc: replicationDoc},
})

const (
	levelDoc          = "The compression level, used when compression.type names this codec."
	logFilesDoc       = "No effect: records are not stored in Kafka's log files."
	segmentBytesDoc   = "Compaction spares this many of a partition's newest bytes, for the time given by segment.ms."
	segmentMsDoc      = "Compaction spares the newest segment.bytes for the least of this time, max.compaction.lag.ms and an hour."
	replicationDoc    = "No effect: replication is configured in PostgreSQL."
	tieredStorageDoc  = "No effect: use queen.storage and local.retention.ms."
	localRetentionDoc = "The age at which records of tiered and direct topics move to the object store. -2 uses --local-retention, and -1 means never."

	dedupWindow = "queen.dedup.window.seconds"
)

// withOptions adds the configs that set a queue option, and sorts the result.
func withOptions(configs []Config) []Config {
	types := map[string]kmsg.ConfigType{
		"boolean": kmsg.ConfigTypeBoolean, "int": kmsg.ConfigTypeInt, "long": kmsg.ConfigTypeLong,
		"double": kmsg.ConfigTypeDouble, "string": kmsg.ConfigTypeString, "list": kmsg.ConfigTypeList,
	}
	for _, o := range admin.OptionConfigs() {
		configs = append(configs, Config{
			Name: o.Name, Type: types[o.Type], Default: o.Get(new(queentype.TopicOptions())), Doc: o.Doc,
			brokerName: o.BrokerName, brokerUnset: o.Name == "retention.ms", // Kafka's default is in log.retention.hours
			min: o.Min, max: o.Max, allowed: o.Choices, set: o.Set, get: o.Get,
		})
	}
	slices.SortFunc(configs, func(a, b Config) int { return strings.Compare(a.Name, b.Name) })
	return configs
}
