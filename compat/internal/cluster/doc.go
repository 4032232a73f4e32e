// Package cluster runs the reference cluster of cmd/queen/packaging/cluster/README.md on loopback, from the
// configuration files in cmd/queen/packaging/cluster. Call [Start], and [Cluster.Close] afterwards.
//
// Each host is a directory and an address of its own in 127.0.0.0/8, so the cluster needs Linux.
package cluster
