//go:build release

package upgrade

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

func TestPausedReleasedBrokerCannotWriteAtAHigherFeatureLevel(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	old := start(t, previousRelease.binary, broker.Config{DataDir: dir})
	db := openDatabase(t, dir)
	old.push(t, "q", "before")
	check(t, db.migrate(t, currentBinary))
	// The migration that adds a level gives the triggers its number. There may be no such level yet.
	db.exec(t, fmt.Sprintf(`DO $$ DECLARE d text; BEGIN
		FOR d IN SELECT pg_get_triggerdef(oid) FROM pg_trigger WHERE tgname = 'refuse_outdated_broker' AND tgrelid = 'log_segments'::regclass LOOP
			EXECUTE replace(replace(d, 'CREATE TRIGGER', 'CREATE OR REPLACE TRIGGER'), '''%d''', '''%d''');
		END LOOP; END $$`, previousRelease.featureLevel, previousRelease.featureLevel+1))
	raise := func(silentMs int) error {
		_, err := db.conn.Exec(t.Context(), storetest.SQL(`SELECT feature_level_use($1, $2)`), previousRelease.featureLevel+1, silentMs)
		return err
	}
	if err := raise(3600_000); !strings.Contains(fmt.Sprint(err), "QF001") {
		t.Errorf("raising the level while it is registered: %v", err)
	}

	check(t, old.Signal(syscall.SIGSTOP))
	poll.Until(t, "the level to rise", func() bool { return raise(2000) == nil })
	check(t, old.Signal(syscall.SIGCONT))
	wantUnavailable(t, old, "POST /api/v1/push", pushBody("q", "after"), "")
	wantUnavailable(t, old, "GET /readyz", "", "")
	equal(t, "records stored", db.column(t, `SELECT sum(records)::text FROM log_segments`), "[1]")
	poll.Until(t, "advice in its log", func() bool { return strings.Contains(old.Log(), "upgrade this broker") })
}

func TestDataOfALaterReleaseIsRetriable(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	start(t, currentBinary, broker.Config{DataDir: dir}).push(t, "q", "a")
	db := openDatabase(t, dir)
	db.exec(t, `UPDATE log_segments SET header = set_byte(header, 0, 200)`)
	n := start(t, currentBinary, broker.Config{DatabaseURL: db.url, Args: []string{"--no-http-forwarding"}}) // has nothing cached

	wantUnavailable(t, n, "GET /api/v1/pop/queue/q/partition/Default", "", "upgrade this broker")
	wantUnavailable(t, n, "GET /api/v1/messages/1/a", "", "upgrade this broker")
	equal(t, "HTTP fetch", at(n.call(t, "POST /api/v1/fetch", `{"entries":[{"queue":"q","offset":0}]}`), "entries", 0, "error"), "UNAVAILABLE")

	fetch, partition := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	fetch.Topics = []kmsg.FetchRequestTopic{{Topic: "q", Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	fetched, err := fetch.RequestWith(t.Context(), n.raw(t))
	check(t, err)
	equal(t, "Fetch", kerr.ErrorForCode(fetched.Topics[0].Partitions[0].ErrorCode), kerr.NotLeaderForPartition.Error())
	list := kmsg.NewPtrListOffsetsRequest()
	list.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "q", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: 1}}}}
	listed, err := list.RequestWith(t.Context(), n.raw(t))
	check(t, err)
	equal(t, "ListOffsets", kerr.ErrorForCode(listed.Topics[0].Partitions[0].ErrorCode), kerr.NotLeaderForPartition.Error())
	poll.Until(t, "advice in the log", func() bool { return strings.Contains(n.Log(), "do not delete the data") })

	db.exec(t, `UPDATE cluster SET min_schema_version = 9999`)
	poll.Until(t, "the broker to notice the incompatible schema", func() bool { return strings.Contains(n.Log(), "knows version 9999") })
	wantUnavailable(t, n, "POST /api/v1/push", pushBody("q", "b"), "upgrade this broker")
	wantUnavailable(t, n, "GET /readyz", "", "")
}
