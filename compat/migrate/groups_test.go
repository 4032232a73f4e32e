//go:build clients

package migrate

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

// consumeInGroup runs GroupMember for a number of records, or to the end with -1. It returns the
// sorted lines that describe the records.
func consumeInGroup(member program, c *cluster, group, protocol string, records int, topics ...string) []string {
	c.t.Helper()
	p := member(c.addr, group, protocol, strconv.Itoa(records), strings.Join(topics, ","))
	p.finish()
	return slices.DeleteFunc(slices.Sorted(strings.Lines(p.output())), func(line string) bool { return !strings.HasPrefix(line, "record ") })
}

func TestALaggingJavaGroupContinues(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			name := "lagging-" + protocol
			m, member := sharedMigration(t, name), compile(t, "streams", "GroupMember")
			m.kafka.create(name, 3)
			mirror := m.follow()
			for _, prefix := range []string{"a", "b", "c"} {
				m.kafka.begin("", name, spread(3, numbered("aborted", 90))...)(kgo.TryAbort)
				m.kafka.begin("", name, spread(3, numbered(prefix, 300))...)(kgo.TryCommit)
			}
			m.kafka.settle(name)
			consumed := consumeInGroup(member, m.kafka, name, protocol, 437, name)
			m.cutOver(mirror)

			if got, want := m.queen.commits(name), m.kafka.commits(name); !slices.Equal(got, want) || m.queen.lag(name, name) == 0 {
				t.Errorf("the group has commits %q and lag %d, want %q and some lag", got, m.queen.lag(name, name), want)
			}
			m.queen.write(name, spread(3, numbered("d", 100))...)
			consumed = append(consumed, consumeInGroup(member, m.queen, name, protocol, -1, name)...)

			var got, want []string
			for _, line := range consumed {
				got = append(got, strings.Fields(line)[3])
			}
			want = strings.Fields(keys(slices.Concat(numbered("a", 300), numbered("b", 300), numbered("c", 300), numbered("d", 100))))
			wantLines(t, "the list of consumed keys", slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
			if lag := m.queen.lag(name, name); lag != 0 {
				t.Errorf("the group ends with lag %d", lag)
			}
		})
	}
}

// commits describes a group's committed offsets and their metadata.
func (c *cluster) commits(group string) (lines []string) {
	c.t.Helper()
	committed, err := c.admin.FetchOffsets(c.t.Context(), group)
	check(c.t, cmp.Or(err, committed.Error()))
	for _, o := range committed.Sorted() {
		lines = append(lines, fmt.Sprint(o.Topic, " ", o.Partition, "@", o.At, " ", o.Metadata))
	}
	return lines
}

func TestAShareGroupContinuesAtItsStartOffset(t *testing.T) {
	t.Parallel()
	const name = "share"
	m := sharedMigration(t, name)
	m.kafka.create(name, 1)
	m.kafka.write(name, numbered("k", 10)...)
	slow.NoError(t, "the share coordinator", func() error { // Kafka first creates the topic of its share coordinator
		altered, err := m.kafka.admin.AlterShareGroupOffsets(t.Context(), name, kadm.Offsets{name: {0: {Topic: name, At: 7}}})
		return cmp.Or(err, altered.Error())
	})
	m.run(0, "promote", "--quiet-period=0s")

	// Without the start offset, a new share group would begin after this record or at it.
	m.queen.write(name, numbered("new", 1)...)
	cl := m.queen.client(kgo.ShareGroup(name), kgo.ConsumeTopics(name))
	var got []*kgo.Record
	for ctx := harness.Within(t, waitMax); !strings.Contains(keys(got), "new0"); {
		fetches := cl.PollFetches(ctx)
		check(t, fetches.Err())
		got = append(got, fetches.Records()...)
	}
	if want := "k7 k8 k9 new0"; keys(got) != want {
		t.Errorf("the share group received %s, want %s", keys(got), want)
	}
}
