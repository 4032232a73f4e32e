// Package access authenticates clients and authorizes their requests, for both the Kafka
// and the HTTP listener.
//
// It is for Queen's own packages, and may change in any release.
//
//	service, err := access.Open(ctx, access.Config{DB: db})
//	id, err := service.LoginPassword(ctx, access.HostOf(remoteAddr), name, password)
//	err = service.Checker(ctx, id).Require(access.Write, access.Topic("orders"))
//
// Users, ACLs and client quotas are rows in PostgreSQL. A [Service] keeps an immutable
// [Image] of them, so a request that is allowed costs no query. It polls for changes, and
// checks for one before it refuses anything, so a new grant works at once on every broker.
//
// Methods that change users, ACLs or quotas take the caller's identity for the audit log.
// They do not authorize the caller; package admin does.
package access
