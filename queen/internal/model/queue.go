package model

// LagPageMax limits the entries that GroupPositions, Depth and Lagging return.
const LagPageMax = 10_000

// JobPageMax limits the jobs in a page.
const JobPageMax = 1000

// DefaultPartition is the partition of a native push that names none.
const DefaultPartition = "Default"

// ClusterDefaultPrefix, followed by the name of a topic config, is the key of that
// config's cluster-wide default in QueueOptions.Configs.
const ClusterDefaultPrefix = "default:"

// ProducerExpirySeconds is Kafka's producer.id.expiration.ms, in seconds.
const ProducerExpirySeconds = 86400
