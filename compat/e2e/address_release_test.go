//go:build release

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// Groups work when brokers share one advertised address: whichever broker a client reaches forwards
// its requests to the group's coordinator.
func TestGroupsWorkBehindOneAddress(t *testing.T) {
	t.Parallel()
	front := newBalancer(t)
	dir := broker.TempDataDir(t)
	args := []string{"--advertised-addr", front.Addr().String()}
	first := harness.Start(t, broker.Config{DataDir: dir, Args: args})
	pg, err := broker.Postgres(dir)
	if err != nil {
		t.Fatal(err)
	}
	other := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: pg.URL(), Args: args})
	front.mu.Lock()
	front.to = []string{first.Kafka, other.Kafka}
	front.mu.Unlock()
	harness.OnAddr(t, front.Addr().String(), 2*time.Minute, func(ctx context.Context, k *suite.T) {
		const n = 100
		tp := k.Topic(4)
		ctx, stop := context.WithCancel(ctx)
		var members sync.WaitGroup
		defer members.Wait()
		defer stop()
		groups := []string{k.Group(), k.Group(), k.Group(), k.Group(), k.Group(), k.Group()}
		var total atomic.Int64
		var refused sync.Map // by group: the last error of a commit
		for _, group := range groups {
			for range 2 {
				cl := k.Client(kgo.ConsumerGroup(group), kgo.ConsumeTopics(tp.Name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
					kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
				members.Go(func() {
					for ctx.Err() == nil {
						// Poll with a timeout, so that a failed commit is retried even without new
						// records.
						poll, done := context.WithTimeout(ctx, time.Second)
						total.Add(int64(cl.PollFetches(poll).NumRecords()))
						done()
						if err := cl.CommitUncommittedOffsets(ctx); err != nil && ctx.Err() == nil {
							refused.Store(group, err)
						}
						cl.AllowRebalance()
					}
				})
			}
		}
		producer := k.Client(kgo.DefaultProduceTopic(tp.Name))
		for i := range n {
			k.Must(producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(i))).FirstErr(), "produce")
		}
		for done := false; !done; {
			var seen []string
			done = true
			asAdmin(k, func(adm *kadm.Client) {
				described, err := adm.DescribeGroups(ctx, groups...)
				done = err == nil && len(described) == len(groups)
				for _, g := range described {
					done = done && g.Err == nil && g.State == "Stable" && len(g.Members) == 2
					seen = append(seen, fmt.Sprintf("%s %s, %d members, %v", g.Group, g.State, len(g.Members), g.Err))
				}
				for _, group := range groups {
					lag := int64(n)
					got, err := adm.FetchOffsets(ctx, group)
					got.Each(func(o kadm.OffsetResponse) { lag -= o.At })
					done = done && err == nil && lag == 0
					last, _ := refused.Load(group)
					seen = append(seen, fmt.Sprintf("%s lag %d, %v; last refused commit: %v", group, lag, err, last))
				}
			})
			if !done && !k.Pause(100*time.Millisecond) {
				k.Fatalf("the groups did not settle; %d records of %d were read; %s", total.Load(), n*len(groups), strings.Join(seen, "; "))
			}
		}
		// Every broker lists all groups.
		for range 4 {
			w := k.Dial()
			listed := make(map[string]bool)
			for _, g := range suite.Ask[*kmsg.ListGroupsResponse](w, kmsg.NewPtrListGroupsRequest(), k.Max(kmsg.ListGroups, suite.Newest)).Groups {
				listed[g.Group] = true
			}
			for _, group := range groups {
				if !listed[group] {
					k.Errorf("%s is not listed", group)
				}
			}
			w.Close()
		}
	})
}
