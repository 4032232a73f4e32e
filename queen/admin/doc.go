// Package admin holds the rules of administrative operations. Each method of a [Caller] validates,
// authorizes and then calls the engine. The Kafka listener, the HTTP API and the console only
// translate to these methods, and the CLI uses the HTTP API.
//
// It is for Queen's own packages, and may change in any release.
//
//	service := admin.New(admin.Config{Engine: engine, Access: users, Groups: kafka})
//	offsets, err := service.As(ctx, identity).Seek(ctx, "billing", "orders", "", queentype.SeekTo{Start: true})
//
// One table gives the permissions of each [Action]. An entry point also uses it to refuse a request
// early, to hide a control, or to authorize an operation that only it offers.
//
// Queue options come from the engine's option table. [Caller.Configure] is the one rule for changing
// them, and [OptionConfigs] gives the Kafka listener the topic configs that set them.
//
// Groups have the names that the engine uses: an empty name is the default group, and
// [queentype.KafkaGroupID] gives the id that Kafka clients and ACLs use.
//
// Kafka's own requests about a group's offsets and members run at its coordinator and keep Kafka's
// rules. For example, they cannot force a deletion or move the offsets of a group with members.
package admin
