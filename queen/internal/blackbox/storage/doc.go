// Package storage tests the services that keep and read the log, through a whole engine: the catalog,
// the cluster, the reader, caches, maintenance and objects. Each file is named after its service.
package storage
