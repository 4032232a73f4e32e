//go:build long

package main

import (
	"errors"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

func (s cliSession) dedupOptions() {
	const warning = `within each of the 3 partitions.*run: queen queue set \S+ dedupScope=queue\n`
	const source = " -c queen.dedup.source=header:id -c queen.dedup.window.seconds=1h -c queen.dedup.scope=partition"
	s.ok("topic create plain", "")
	s.ok("topic create tuned -c retention.ms=-1"+source, "")
	s.ok("topic add-partitions tuned --total 3", warning)
	s.ok("topic create spread -p 3"+source, warning)
	s.ok("queue set spread dedupSource=header:other", warning)
	s.ok("queue set spread retryLimit=4", `}\n$`)
	s.ok("queue set spread dedupSource=key", `}\n$`)
	s.ok("topic alter-config spread --set queen.dedup.source=header:id --set queen.dedup.scope=QUEUE", `}\n$`)
	s.ok("queue set spread dedupUntil=completed", `"dedupScope":"queue","dedupUntil":"completed"`)
	s.expect("queue set spread dedupScope=topic", "", 1, "partition.*queue")
	s.expect("queue set spread dedupScope=true", "", 1, "partition, queue")
	s.ok("queue set plain dedupScope=queue dedupWindowSeconds=0", "dedupScope=queue has no effect with dedupWindowSeconds=0")
	s.ok("topic alter-config spread --set cleanup.policy=compact", `"cleanup.policy":"compact"`)
	s.expect("queue set spread dedupSource=key", "", 1, "cannot be combined with compaction.*header:NAME")

	_, err := s.api().Configure(s.Context(), api.ConfigureRequest{Queue: "spread"})
	s.must(err)
	s.ok("queue get spread", `"dedupSource":"header:id","dedupScope":"queue","dedupUntil":"completed"`)
}

func (s cliSession) findInTransaction() {
	s.ok("topic create undecided -p 2 -c queen.dedup.source=key -c queen.dedup.window.seconds=1h -c queen.dedup.scope=queue", "")
	producer := s.client(kgo.TransactionalID("undecided"))
	s.must(producer.BeginTransaction())
	s.write(producer, "undecided", "x")
	s.expect("find undecided x", "", command.ExitRetry, `^{"stored":false,.*"allPartitions":true,"inTransaction":true.*may still abort`)
	_, err := s.api().Do(s.Context(), http.MethodPost, "/api/v1/push", []byte(`{"items":[{"queue":"undecided","key":"x","payload":1}]}`))
	if refusal, ok := errors.AsType[*client.Error](err); !ok || refusal.Status != http.StatusServiceUnavailable || refusal.Cause != "id_held" ||
		strings.Contains(err.Error(), "database") {
		s.Errorf("a push of the id: %v", err)
	}
	s.must(producer.EndTransaction(s.Context(), kgo.TryCommit))
	s.ok("find undecided x -p 1 -o table", `\n0 +0 +stored .* in all partitions\n$`)
	s.ok("push undecided 1 --id x -p 1", `"partition":"0","status":"duplicate","offset":0`)
}

func (s cliSession) findInOnePartition() {
	s.ok("push scoped 1 --id x -p a", `"queued"`)
	s.expect("find scoped x -p a", "", 0, `"partition":"a"}.*only partition "a" was searched`)
	s.expect("find scoped y -p a", "", command.ExitNotFound, `partition "a" of queue "scoped" has no message with the ID "y"`)
}
