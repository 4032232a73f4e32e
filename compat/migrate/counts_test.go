//go:build clients

package migrate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The Streams application and the Flink job count words. For each input record, they write its
// value as the key and the count so far as the value.

const (
	words          = 10
	wordPartitions = 2
)

// writeWords writes each word n times in a transaction, after an aborted one that must not count.
func (c *cluster) writeWords(topic string, n int) {
	c.t.Helper()
	for _, outcome := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		var records []*kgo.Record
		for i := range n * words {
			records = append(records, kgo.StringRecord(fmt.Sprint("word", i/n)))
		}
		c.begin("", topic, spread(wordPartitions, records)...)(outcome)
	}
}

// awaitCounts waits until an application has committed the count n for every word. It fails as soon
// as the counts of a word are not 1, 2, 3 and so on, as after a lost state or a repeated output.
func (c *cluster) awaitCounts(app *process, topic string, n int) {
	c.t.Helper()
	app.until(func() error {
		counts := make(map[string]int)
		for _, r := range c.read(topic) {
			word := string(r.Key)
			counts[word]++
			if string(r.Value) != strconv.Itoa(counts[word]) || counts[word] > n {
				c.t.Fatalf("output %d for %s is %s, and the input has it %d times", counts[word], word, r.Value, n)
			}
		}
		if len(counts) < words || slices.Min(slices.Collect(maps.Values(counts))) < n {
			return fmt.Errorf("the counts are %v, want %d for each of %d words", counts, n, words)
		}
		return nil
	})
}
