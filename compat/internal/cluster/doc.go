// Package cluster runs the reference cluster of cmd/queen/packaging/cluster/README.md on loopback, from the
// configuration files in cmd/queen/packaging/cluster. Call [Start], and [Cluster.Close] afterwards.
//
// Each host is a directory and an address of its own in 127.0.0.0/8, so the cluster needs Linux.
//
//	cluster.go       the hosts, and the order in which they start and stop
//	host.go          a host's directory and configuration files
//	certificates.go  the hosts' certificates
//	daemon.go        a server process and its log
//	database.go      one database host: Patroni and PostgreSQL
//	etcd.go          etcd, on the brokers' hosts
//	etcd_v3.go       the move from etcd's v2 API, which 0.3.0 used
//	patroni.go       the state of the three together, and switchovers
//	recovery.go      base backups and point-in-time recovery
//	broker.go        one broker
//	store.go         SeaweedFS, which stands in for a bucket in tests
package cluster
