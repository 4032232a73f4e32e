// Package kafkawire serves the Kafka protocol on top of a queen engine.
//
//	srv, err := kafkawire.New(ctx, kafkawire.Config{Engine: engine})
//	if err != nil {
//		return err
//	}
//	return srv.Serve(listener) // until srv.Shutdown is called
//
// [Matrix] lists the supported requests and versions. For TLS, login, ACLs and quotas, set
// Config.Access and call [Server.ServeListener] for each port.
//
// # Request flow
//
// Each connection has a read loop and a write loop, joined by a bounded queue. The read
// loop looks up the request in the API table, checks its size and version, reserves
// memory and decodes it. The write loop runs the handlers in queue order and writes the
// responses. Only Produce is started by the read loop, so that appends overlap.
//
// A handler translates: it takes a decoded request, calls the engine or the group
// coordinator, and builds a response. Its file is named after the request, and its
// comment states how it differs from Apache Kafka. Deduplication happens behind
// Engine.Append, and a Fetch waits in Engine.Read.
//
//	internal/coordinator     group registry, ownership, forwarding between brokers
//	internal/classicgroup    state machine of the classic group protocol
//	internal/consumergroup   state machine of the KIP-848 group protocol
//	internal/grouprecord     stored format of groups
//	internal/groupmetadata   groups as __consumer_offsets shows them
//	internal/groupmigration  groups with members of both protocols
//	internal/sharegroup      state machine of share group membership (KIP-932)
//	internal/sharesession    share sessions
//	internal/fetchsession    incremental fetch sessions
//	internal/placement       the brokers and partition leaders that clients see
//	internal/topicconfig     topic configs
//	internal/sasl            SASL mechanisms
//	internal/peer            TLS between brokers
//	internal/fairshare       each user's part of a broker-wide limit
//	internal/peerwatch       notices that another broker's process has ended
//	internal/frame           framing, headers, buffer pool
//	internal/errcode         Kafka error codes
//
// # Adding a request
//
//  1. Write a handler method on conn in a file named after the request. conn.heartbeat
//     is a short example. Report failures as error codes in the response: returning a Go
//     error closes the connection. errorTable maps engine errors to codes.
//  2. Add a row to apiTable with the key, versions and frame size limit. ApiVersions,
//     [Matrix] and the fuzz tests read that table. Declare the permissions in requires,
//     and enforce them with request.require or conn.deniedTopics. An administrative
//     request calls admin.Caller instead.
//  3. For a group request, set groups in the row, call conn.checkCoordinator, and extend
//     coordinator.GroupIDs and coordinator.NotCoordinatorResponse for forwarding.
//  4. If the handler needs a new engine method, add it to [Engine].
//  5. Add a test, run "go test ./kafkawire -update", and review the changed golden files.
//
// # Unsupported requests
//
// An unsupported request is not advertised. Sending it closes the connection, because no
// response can be encoded.
//
//   - Two-phase commit (InitProducerId v6).
//   - Share coordinator requests (83–87) and streams groups (88, 89).
//   - Fetch v0–3, Produce v0–2 and OffsetForLeaderEpoch v0–1, which use obsolete
//     formats. Produce v0–2 are still advertised, for old librdkafka versions.
//   - Client telemetry (71, 72).
//   - Inter-broker and controller requests (4–7, 52–59 and others). PostgreSQL does the
//     replication.
package kafkawire
