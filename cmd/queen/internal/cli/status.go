package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/storage"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/store"
)

type statusCommand struct {
	clientFlags
	Queue string `arg:"" optional:"" help:"Also show this queue's preferred broker."`
}

// Run summarizes the cluster. If the broker is not ready, it still prints what the broker
// knows from memory.
func (c *statusCommand) Run(env *command.Env) error {
	var got api.BrokerStatus
	status, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.Status(env.Ctx)
		return err
	})
	if err != nil {
		return err
	}
	var ready bool
	var overview api.Overview
	totals, problem := c.call(env, func(broker *client.Client) (err error) {
		err = broker.Ready(env.Ctx)
		if err == nil {
			ready = true
			overview, err = broker.Overview(env.Ctx)
		}
		return err
	})
	// The usual advice for these errors is to retry a write, which status does not make.
	if refusal, ok := errors.AsType[*client.Error](problem); ok && !ready && refusal.Status == http.StatusServiceUnavailable {
		problem = command.Exit(command.ExitRetry, fmt.Errorf("the broker is not ready: %w; run queen doctor on its host", refusal))
	}
	t := statusTable(ready, &got)
	if problem == nil {
		t.add("Topics", itoa(overview.Queues))
		t.add("Partitions", itoa(overview.Partitions))
		t.add("Groups", itoa(overview.ConsumerGroups))
		if overview.PausedGroups > 0 {
			t.add("Paused groups", itoa(overview.PausedGroups)+"; queen group list shows them")
		}
		t.add("Messages", itoa(overview.TotalMessages))
		t.add("Unconsumed", itoa(overview.PendingMessages))
		addFailingJobs(t, totals)
		addWaitingSinks(t, totals)
		addKeyDisagreements(t, totals)
		addIdleGroups(t, totals)
		addStorage(t, totals)
	} else {
		totals = nil
	}
	fields := map[string]any{"ready": ready, "broker": json.RawMessage(status), "totals": json.RawMessage(totals)}
	if problem == nil && c.Queue != "" {
		fields["preferredBroker"], problem = c.addPreferredBroker(env, t)
	}
	response, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return errors.Join(problem, c.show(env, response, t))
}

// addFailingJobs adds the counts of an overview that api.Overview lacks.
func addFailingJobs(t *table, overview []byte) {
	var got struct{ FailingJobs, HeldJobs, DeadLetters int64 }
	_ = json.Unmarshal(overview, &got) // the client has decoded it once
	if got.FailingJobs > 0 {
		t.add("Failing jobs", itoa(got.FailingJobs)+"; the console's overview names their queues")
	}
	if got.HeldJobs > 0 {
		t.add("Held jobs", itoa(got.HeldJobs)+"; queen job list QUEUE --state held shows them")
	}
	if got.DeadLetters > 0 {
		t.add("Dead letters", itoa(got.DeadLetters)+"; queen dlq list QUEUE shows them")
	}
}

// waitingSinksShown limits the sinks that addWaitingSinks names.
const waitingSinksShown = 5

// addWaitingSinks adds the sinks that have waited longest, with their reasons.
func addWaitingSinks(t *table, overview []byte) {
	var got struct{ WaitingSinks []struct{ Warning string } }
	_ = json.Unmarshal(overview, &got) // the client has decoded it once
	sinks := got.WaitingSinks
	for _, s := range sinks[:min(len(sinks), waitingSinksShown)] {
		t.add("Waiting sink", s.Warning)
	}
	if more := len(sinks) - waitingSinksShown; more > 0 {
		t.add("Waiting sink", "further sinks that wait: "+itoa(more))
	}
}

// keyDisagreementsShown limits the topics that addKeyDisagreements names.
const keyDisagreementsShown = 5

// addKeyDisagreements adds the topics whose writers disagree on the partition of a key.
func addKeyDisagreements(t *table, overview []byte) {
	var got struct{ KeyDisagreements []string }
	_ = json.Unmarshal(overview, &got) // the client has decoded it once
	topics := got.KeyDisagreements
	for _, topic := range topics[:min(len(topics), keyDisagreementsShown)] {
		t.add("Split keys", fmt.Sprintf("writers of %q disagree on the partition of a key; queen doctor and the console show the fix", topic))
	}
	if more := len(topics) - keyDisagreementsShown; more > 0 {
		t.add("Split keys", "further such topics: "+itoa(more))
	}
}

// addIdleGroups names the groups that keep completed messages from being deleted.
func addIdleGroups(t *table, overview []byte) {
	var got struct{ IdleGroups []struct{ Warning string } }
	_ = json.Unmarshal(overview, &got) // the client has decoded it once
	for _, g := range got.IdleGroups {
		t.add("Idle group", g.Warning)
	}
}

// addStorage adds the use of the storage limit, if there is one.
func addStorage(t *table, overview []byte) {
	var got struct{ Storage *store.StorageUse }
	_ = json.Unmarshal(overview, &got) // the client has decoded it once
	if got.Storage != nil {
		t.add("Storage", storage.DescribeUse(got.Storage))
		if len(got.Storage.Largest) > 0 {
			t.add("Largest queues", storage.DescribeLargest(got.Storage))
		}
	}
}

// addPreferredBroker adds the queue's preferred broker to the table, and returns its id if there is one.
func (c *statusCommand) addPreferredBroker(env *command.Env, t *table) (*int32, error) {
	var queue api.QueueStatus
	_, err := c.call(env, func(broker *client.Client) error {
		response, err := broker.Do(env.Ctx, http.MethodGet, client.Path(url.Values{"limit": {"0"}}, "status", "queues", c.Queue), nil)
		if err != nil {
			return err
		}
		return json.Unmarshal(response, &queue)
	})
	if queue.PreferredBroker != nil {
		t.add("Preferred broker", fmt.Sprintf("%d, for queue %q", *queue.PreferredBroker, c.Queue))
	} else if err == nil {
		t.add("Preferred broker", "none; this broker serves its own requests")
	}
	return queue.PreferredBroker, err
}

func statusTable(ready bool, got *api.BrokerStatus) *table {
	t := &table{header: []string{"Status", "ready"}}
	if !ready {
		t.header[1] = "not ready; run queen doctor on the broker's host"
	}
	t.add("Cluster", got.ClusterID)
	for _, b := range got.Brokers {
		text := net.JoinHostPort(b.Kafka.Host, itoa(b.Kafka.Port))
		if b.Kafka.Host == "" && b.Kafka.Port == 0 {
			text = "no Kafka address"
		}
		if b.ID == got.BrokerID {
			text += fmt.Sprintf(" (this broker: version %s, up %s)", got.Version, time.Duration(got.UptimeSeconds)*time.Second)
		}
		if b.State != "" {
			text += ", " + b.State
		}
		if b.Cause != "" {
			text += ": " + b.Cause
		}
		t.add("Broker "+itoa(int(b.ID)), text)
	}
	return t
}
