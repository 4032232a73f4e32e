//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const smallCache = "--dedup-cache-mb=1"

// cacheFlags are the settings of the dedup cache. A broker takes the next one at each start.
var cacheFlags = []string{"--dedup-cache", "--no-dedup-cache", smallCache}

// The workloads have too few ids to fill even the smallest cache, so a ballast topic does. A partition's
// buffer doubles to 32 KiB with its 2,049th id.
const ballastPartitions, ballastIDs = 34, 2049

// ballast keeps a broker's dedup cache full while the broker runs with smallCache.
type ballast struct {
	*scenario
	node   *Node
	filled string // the topic that was last filled
}

// crowdSmallCaches starts the ballast of each broker. The keeper must be running with smallCache.
func (s *scenario) crowdSmallCaches() {
	for i, n := range s.site.Nodes {
		b := &ballast{scenario: s, node: n}
		if i == 0 {
			s.must(s.eventually(func() error { return errors.Join(b.write(), b.checkFull()) }))
		}
		s.write(2*time.Second, func(*rand.Rand) error {
			_ = b.write() // a fault may have hit it, and the next step repeats it
			return nil
		})
	}
}

// write fills a new topic for each process of the broker. Later calls resend one id to each partition,
// so that the cache does not evict it as idle.
func (b *ballast) write() error {
	starts := b.node.starts.Load()
	if b.node.flagOfStart(starts) != smallCache {
		return nil
	}
	topic, ids := fmt.Sprint("ballast-", b.node.Name, "-", starts), 1
	if topic != b.filled {
		ids = ballastIDs
		configs := fields{"queen.dedup.source": "key", "queen.dedup.window.seconds": "86400", "queen.storage": "database"}
		// The topic exists if an earlier attempt failed.
		if _, _, _, err := b.ask(http.MethodPost, "resources/queues/"+topic, fields{"partitions": ballastPartitions, "configs": configs}); err != nil {
			return err
		}
	}
	var records []*kgo.Record
	for i := range int32(ballastPartitions * ids) {
		records = append(records, &kgo.Record{Topic: topic, Partition: i % ballastPartitions, Key: fmt.Append(nil, i)})
	}
	ctx, cancel := context.WithTimeout(b.input, progressTimeout)
	defer cancel()
	if err := b.node.produceOnce(ctx, records, kgo.MaxBufferedRecords(len(records)), kgo.ProducerLinger(100*time.Millisecond)); err != nil {
		return err
	}
	b.filled = topic
	return nil
}

var someSuppressed = regexp.MustCompile(`(?m)^queen_dedup_cache_suppressed_partitions [1-9]`)

func (b *ballast) checkFull() error {
	req, err := http.NewRequestWithContext(b.ctx, http.MethodGet, b.node.url()+"/metrics", nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	metrics, err := io.ReadAll(resp.Body)
	if err == nil && !someSuppressed.Match(metrics) {
		return fmt.Errorf("the ballast fits in the dedup cache of %s; raise ballastPartitions", b.node.Name)
	}
	return err
}
