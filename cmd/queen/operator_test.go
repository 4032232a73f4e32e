//go:build long

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/level"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/api"
	"queenmq/queen/broker"
	"queenmq/store/storetest"
)

var operatorSequences = flag.Int("operator.sequences", level.Choose(4, 10), "the number of sequences of TestAnOperatorsCommandsFollowTheModel")

// TestAnOperatorsCommandsFollowTheModel runs random commands through each interface of two brokers, including those that a
// warning or an error advises. It checks that each group that has read the queue gets every later message, that an accepted
// option is in force, and that a command that reports success has had its effect. operator_model_test.go has the rules.
func TestAnOperatorsCommandsFollowTheModel(t *testing.T) {
	t.Parallel()
	database := storetest.IsolatedConfig(t)
	db := storetest.Pool(t, storetest.OpenConfig(t, database))
	unmerged := broker.DefaultSettings()
	unmerged.MergeAfter = 0 // a merged segment is deleted only as a whole
	var brokers []*broker.Broker
	for range 2 {
		b, err := broker.Start(t.Context(), broker.Config{
			DatabaseURL: database.URL, DatabaseSchema: database.Schema, KafkaAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0", UnsafeDatabase: true, Settings: unmerged,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close(context.Background()) })
		brokers = append(brokers, b)
	}
	for seed := range *operatorSequences {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			o := &operator{T: t, rand: rand.New(rand.NewPCG(uint64(seed), 0)), db: db, brokers: brokers, broker: brokers[0], name: fmt.Sprint("q", seed)}
			o.q = modelQueue{options: maps.Clone(plainSettings), declared: settings{}, groups: map[string]*modelGroup{}}
			o.runSequence()
		})
	}
}

func (o *operator) runSequence() {
	if o.rand.IntN(3) == 0 {
		o.mustCLI("topic", "create", o.name, "-p", "2", "-c", "retention.ms=-1")
		o.q.exists, o.q.topic, o.q.configured = true, true, true
	}
	steps := []func(){
		o.push, o.push, o.push, o.push, o.work, o.work, o.work, o.work, o.work, o.readOverKafka, o.declare, o.declare, o.redeclare,
		o.set, o.set, o.set, o.convert, o.cancel, o.cancel, o.retain, o.retain, o.removeIdleGroup, o.purge,
	}
	for range 50 {
		o.broker = anyOf(o, o.brokers...)
		anyOf(o, steps...)()
		o.q.markDeletable()
		o.checkOptions()
	}
	o.retain()
	for _, name := range slices.Sorted(maps.Keys(o.q.groups)) {
		o.drain(name)
	}
	o.retain()
}

var httpGroups = []string{defaultGroup, defaultGroup, "billing", "mail"}

// anySettings returns one or two of the options.
func (o *operator) anySettings() settings {
	values := [][]string{
		{"order", "none", "key", "key", "partition"},
		{"order", "none", "key"},
		{"deleteCompleted", "true", "true", "false"},
		{"workerGroups", "billing", "billing,mail", "[]"},
		{"retentionGroups", "mail", "[]"},
		{"retryLimit", "3", "30"},
		{"maxLeased", "0", "1", "2"},
		{"onLastFailure", "hold", "deadLetter"},
		{"retentionBytes", "0"},
	}
	change := settings{}
	for range 1 + o.rand.IntN(2) {
		option := anyOf(o, values...)
		change[option[0]] = anyOf(o, option[1:]...)
	}
	return change
}

func (o *operator) push() {
	m := &modelMessage{id: fmt.Sprint("m", len(o.q.messages)), key: anyOf(o, "k", "k", "l", "m")}
	interfaces := []string{"cli", "cli", "http", "http", "http", "sql", "delayed"}
	if o.q.topic {
		interfaces = append(interfaces, "kafka", "kafka")
	}
	via := anyOf(o, interfaces...)
	o.Logf("push %s with key %s through %s", m.id, m.key, via)
	switch value := strconv.Quote(m.id); via {
	case "cli":
		o.mustCLI("push", o.name, value, "--id", m.id, "--key", m.key)
	case "delayed":
		o.mustCLI("timer", "schedule", o.name, anyOf(o, "", "queen-job:")+m.id, value, "--id", m.id, "--key", m.key, "--in", "1ms")
	case "http":
		o.mustHTTP("POST", "push", fmt.Sprintf(`{"items":[{"queue":%q,"transactionId":%q,"key":%q,"payload":%s}]}`, o.name, m.id, m.key, value), nil)
	case "sql":
		o.exec(`SELECT push($1, $2::jsonb, transaction_id => $3, key => $4)`, o.name, value, m.id, m.key)
	case "kafka":
		m.anonymous = true
		o.must(o.kafka().ProduceSync(o.Context(), &kgo.Record{Topic: o.name, Key: []byte(m.key), Value: []byte(value)}).FirstErr())
	}
	poll.Until(o, "the message is stored", func() bool {
		ends := o.partitions()
		for p, end := range ends {
			m.partition = int32(p)
			if end.HighWatermark > int64(len(o.storedIn(m.partition))) {
				return true
			}
		}
		return false
	})
	o.q.exists, o.q.messages = true, append(o.q.messages, m)
}

// storedIn returns the messages that a partition has ever had, by offset.
func (o *operator) storedIn(partition int32) []*modelMessage {
	return slices.DeleteFunc(slices.Clone(o.q.messages), func(m *modelMessage) bool { return m.partition != partition })
}

// work lets an HTTP group complete one batch. A new group may ask for an order.
func (o *operator) work() {
	if !o.q.exists {
		return
	}
	name, order := anyOf(o, httpGroups...), ""
	if g := o.q.groups[name]; (g == nil || g.order == "") && o.rand.IntN(4) == 0 {
		order = anyOf(o, "key", "partition")
	}
	o.pop(name, order)
}

func (o *operator) pop(name, order string) (delivered int) {
	g := o.q.join(name, false)
	if g.order == "" {
		g.order, g.ownOrder = cmp.Or(order, o.q.options["order"]), order != ""
	}
	var batch struct {
		Unordered bool
		Warning   string
		Messages  []struct{ Data string }
	}
	args := []string{"pop", o.name, "--group", name, "--batch", "100"}
	if order != "" {
		args = append(args, "--order", order)
	}
	if len(o.q.owed(g)) > 0 {
		args = append(args, "--wait", "1m") // another broker may have stored them
	}
	code, popped, stderr := o.cli("", args...)
	if code == 3 && len(o.q.owed(g)) == 0 {
		return 0
	} else if code != 0 {
		o.Fatalf("group %s does not get its %d messages: %s", name, len(o.q.owed(g)), stderr)
	}
	o.must(json.Unmarshal([]byte(popped), &batch))
	if limit, _ := strconv.Atoi(o.q.options["maxLeased"]); limit > 0 && len(batch.Messages) > limit || batch.Unordered != (g.order != "partition") {
		o.Fatalf("group %s with order=%s and maxLeased=%d got %s", name, g.order, limit, popped)
	}
	var keys []string
	for _, got := range batch.Messages {
		m := o.receive(name, got.Data)
		if g.order == "key" && slices.Contains(keys, m.key) {
			o.Fatalf("group %s runs two messages of key %s at once", name, m.key)
		}
		keys = append(keys, m.key)
	}
	if code, _, stderr := o.cli(popped, "ack"); code != 0 {
		o.Fatal(stderr)
	}
	o.q.markDeletable()
	if batch.Warning != "" && o.rand.IntN(2) == 0 {
		o.follow(batch.Warning, "")
	}
	return len(batch.Messages)
}

// receive checks that a message is the group's next one of its key.
func (o *operator) receive(name, id string) *modelMessage {
	g := o.q.groups[name]
	m := o.q.messages[slices.IndexFunc(o.q.messages, func(m *modelMessage) bool { return m.id == id })]
	owed := o.q.owed(g)
	first := slices.IndexFunc(owed, func(other *modelMessage) bool { return other.key == m.key })
	switch {
	case m.purged, g.finished[id]:
		o.Fatalf("group %s got %s, which was purged, canceled or completed", name, id)
	case g.order != "none" && !g.optional[id] && owed[first] != m:
		o.Fatalf("group %s got %s before %s", name, id, owed[first].id)
	}
	g.finished[id] = true
	return m
}

// readOverKafka lets a Kafka consumer group read and commit one partition.
func (o *operator) readOverKafka() {
	if len(o.q.messages) > 0 {
		o.consume(anyOf(o, o.q.messages...).partition)
	}
}

func (o *operator) consume(partition int32) {
	admin, group, stored := kadm.NewClient(o.kafka()), o.group("stream"), o.storedIn(partition)
	committed, err := admin.FetchOffsets(o.Context(), group)
	o.must(err)
	offset, _ := committed.Lookup(o.name, partition)
	o.q.join("stream", true)
	commit := func(offset int64) {
		var offsets kadm.Offsets
		offsets.AddOffset(o.name, partition, offset, -1)
		o.must(admin.CommitAllOffsets(o.Context(), group, offsets))
	}
	commit(max(offset.At, 0)) // from here on, retention leaves the partition's start alone
	next := max(offset.At, o.partitions()[partition].LogStartOffset)
	o.Logf("the Kafka group reads partition %d from %d", partition, next)
	consumer := o.kafka(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.name: {partition: kgo.NewOffset().At(next)}}))
	for next < int64(len(stored)) {
		fetches := consumer.PollFetches(o.Context())
		o.must(fetches.Err())
		for _, r := range fetches.Records() {
			o.receive("stream", strings.Trim(string(r.Value), `"`))
			next = r.Offset + 1
		}
	}
	consumer.Close()
	commit(next)
	if i := slices.IndexFunc(o.q.owed(o.q.groups["stream"]), func(m *modelMessage) bool { return m.partition == partition }); i >= 0 {
		o.Fatalf("the Kafka group does not get %s", o.q.owed(o.q.groups["stream"])[i].id)
	}
}

func (o *operator) drain(name string) {
	if name == "stream" {
		for p := range o.partitions() {
			o.consume(int32(p))
		}
		return
	}
	for o.q.groups[name] != nil && o.pop(name, "") > 0 {
		o.checkOptions()
	}
}

func (o *operator) declare() {
	o.program = settings{}
	if o.rand.IntN(4) > 0 {
		o.program = o.anySettings()
	}
	o.redeclare()
}

// redeclare restarts the program, whose declaration is unchanged.
func (o *operator) redeclare() {
	var accepted bool
	var text string
	if o.rand.IntN(2) == 0 {
		accepted, text = o.tryCLI(slices.Concat([]string{"queue", "create", o.name, "--preset", "jobs", "--if-not-exists"}, o.program.arguments())...)
	} else {
		accepted, text = o.tryHTTP("POST", "configure", fmt.Sprintf(`{"queue":%q,"mode":"declare","preset":"jobs","options":%s}`, o.name, o.program.json()))
		accepted = accepted || strings.Contains(text, "queue_exists")
	}
	o.wantOutcome(accepted, o.q.declare(o.program), text)
	if !accepted && o.rand.IntN(3) > 0 {
		o.follow(text, "")
		accepted, text = o.tryCLI(slices.Concat([]string{"queue", "create", o.name, "--preset", "jobs", "--if-not-exists"}, o.program.arguments())...)
		o.wantOutcome(accepted, true, text)
		o.wantOutcome(accepted, o.q.declare(o.program), text)
	}
}

func (o *operator) set() {
	change := o.anySettings()
	var accepted bool
	var text string
	switch via := o.rand.IntN(3); {
	case len(change) == 1 && change["workerGroups"] != "" && o.q.exists && via > 0:
		value := strings.Trim(change["workerGroups"], "[]")
		o.Logf("set queen.worker.groups=%s through Kafka", value)
		results, err := kadm.NewClient(o.kafka()).AlterTopicConfigs(o.Context(), []kadm.AlterConfig{{Name: "queen.worker.groups", Value: &value}}, o.name)
		o.must(err)
		accepted, text = results[0].Err == nil, results[0].ErrMessage
	case via == 0 && o.q.exists && change["retentionGroups"] == "":
		form := []string{"topic", o.name, "confirm", "yes"}
		for name, value := range change {
			name = strings.Replace(name, "retentionBytes", "retention.bytes", 1)
			form = append(form, name, strings.Trim(value, "[]"), "was."+name, "other")
		}
		accepted, text = o.tryConsole("/topic/settings", form...)
	case via == 1:
		accepted, text = o.tryHTTP("POST", "configure", fmt.Sprintf(`{"queue":%q,"options":%s}`, o.name, change.json()))
	default:
		accepted, text = o.tryCLI(append([]string{"queue", "set", o.name}, change.arguments()...)...)
	}
	o.wantOutcome(accepted, o.q.set(change), text)
	if !accepted && o.rand.IntN(3) > 0 {
		o.follow(text, "")
		if want := change["order"]; o.q.options["order"] != want || o.q.blocksOrder(change) {
			o.Fatalf("the advice has not given the queue and its groups order=%s", want)
		}
	}
}

func (o *operator) convert() {
	if !o.q.exists {
		return
	}
	args := []string{"queue", "convert", o.name, "order=" + anyOf(o, "none", "key", "partition")}
	if name := anyOf(o, httpGroups...); o.q.groups[name] != nil && o.rand.IntN(3) == 0 {
		args = append(args, "--group", name)
	}
	o.interpret(args)
}

// cancel skips one job or all. It may be the first use of the workers' group.
func (o *operator) cancel() {
	name := anyOf(o, httpGroups...)
	first := len(o.q.groups) == 0 && o.q.list("workerGroups") == nil
	awaited := slices.Contains(o.q.list("workerGroups"), name) && !o.q.topic
	if first {
		name = defaultGroup
	} else if o.q.groups[name] == nil && !awaited {
		return
	}
	candidates := slices.DeleteFunc(slices.Clone(o.q.messages), func(m *modelMessage) bool {
		g := o.q.groups[name]
		return m.anonymous || m.purged || m.deletable || g != nil && g.finished[m.id]
	})
	if len(candidates) == 0 {
		return
	}
	if o.rand.IntN(4) == 0 {
		o.mustCLI("job", "cancel", o.name, "--all", "--yes", "--group", name)
		for _, m := range o.q.messages {
			o.q.join(name, false).finished[m.id] = true
		}
		return
	}
	m := anyOf(o, candidates...)
	o.mustCLI("job", "cancel", o.name, m.id, "--group", name)
	o.q.join(name, false).finished[m.id] = true
}

func (o *operator) purge() {
	if len(o.q.messages) == 0 || o.rand.IntN(2) == 0 {
		return
	}
	switch o.rand.IntN(3) {
	case 0:
		o.mustCLI("queue", "purge", o.name, "--yes")
	case 1:
		o.mustHTTP("POST", "resources/queues/"+o.name+"/purge", "{}", nil)
	default:
		accepted, text := o.tryConsole("/topic/purge-messages", "topic", o.name, "confirm", o.name)
		o.wantOutcome(accepted, true, text)
	}
	for _, m := range o.q.messages {
		m.purged = true
	}
}

// retain runs retention, and checks that it deletes the completed messages at each partition's start, and no others.
func (o *operator) retain() {
	o.Log("retention")
	o.q.markDeletable()
	poll.Until(o, "the completed messages are deleted", func() bool { // another sequence may hold the retention lock
		o.must(o.broker.Engine().Retention.RetainOnce(o.Context()))
		for p, partition := range o.partitions() {
			stored := o.storedIn(int32(p))
			if i := slices.IndexFunc(stored[:partition.LogStartOffset], func(m *modelMessage) bool { return !m.purged && !m.deletable }); i >= 0 {
				o.Fatalf("%s was deleted before every group had it", stored[i].id)
			}
			if rest := stored[partition.LogStartOffset:]; len(rest) > 0 && o.q.finishedByAll(rest[0]) {
				return false
			}
		}
		return true
	})
}

// removeIdleGroup lets an hour pass, and follows the advice of queen status.
func (o *operator) removeIdleGroup() {
	if len(o.q.messages) == 0 {
		return
	}
	const partitions = `partition_id IN (SELECT p.id FROM log_partitions p, queues q WHERE q.id = p.queue_id AND q.name = $1)`
	o.exec(`UPDATE log_segments SET created_at = LEAST(created_at, now() - interval '20 minutes') WHERE `+partitions, o.name)
	o.exec(`UPDATE cursors SET committed_at = committed_at - interval '1 hour', delivery_as_of = delivery_as_of - interval '1 hour' WHERE `+partitions, o.name)
	o.exec(`UPDATE share_progress SET acked_at = acked_at - interval '1 hour' WHERE `+partitions, o.name)
	var status struct {
		Totals struct {
			IdleGroups []struct{ Queue, ConsumerGroup, Warning string }
		}
	}
	poll.Until(o, "the broker is ready", func() bool { // it is not while a heartbeat is late
		code, stdout, _ := o.cli("", "status")
		return code == 0 && json.Unmarshal([]byte(stdout), &status) == nil
	})
	for _, idle := range status.Totals.IdleGroups {
		name := strings.TrimPrefix(idle.ConsumerGroup, o.name+"-")
		// A slow search leaves the broker with its previous result.
		current := o.q.groups[name] != nil || !strings.Contains(idle.Warning, "group delete")
		if idle.Queue == o.name && current && !strings.Contains(idle.Warning, "group describe") {
			other := anyOf(o, slices.DeleteFunc(slices.Clone(httpGroups), func(g string) bool { return g == name })...)
			o.follow(strings.Replace(idle.Warning, "workerGroups=GROUP", "workerGroups="+other, 1), name)
			return
		}
	}
}

var advisedCommand = regexp.MustCompile(`(?m)(?:run|messages): (queen .*)$`)

// follow runs the commands that a text advises. They may delete no group but the one that the text is about.
func (o *operator) follow(text, about string) {
	found := advisedCommand.FindStringSubmatch(text)
	if found == nil {
		o.Fatalf("no advice in %q", text)
	}
	for _, args := range shellCommands(o.T, found[1]) {
		if args[1] == "delete" && args[2] != o.group(about) {
			o.Fatalf("the advice deletes another group: %s", text)
		}
		o.interpret(args)
	}
}

// interpret runs a command, which must succeed, and applies it to the model.
func (o *operator) interpret(args []string) {
	if args[1] == "convert" && slices.Contains(args, "order=partition") { // jobs that wait for their keys would count as begun
		for _, name := range slices.Sorted(maps.Keys(o.q.groups)) {
			if g := o.q.groups[name]; g != nil && g.order != "" && g.order != "partition" {
				o.drain(name)
			}
		}
	}
	o.mustCLI(args...)
	change, group := settings{}, ""
	for i, arg := range args[3:] {
		name, value, _ := strings.Cut(arg, "=")
		if plainSettings[name] != "" {
			change[name] = strings.NewReplacer(`["`, "", `"]`, "", `"`, "", o.name+"-", "").Replace(value)
		} else if arg == "--group" {
			group = args[4+i]
		}
	}
	if slices.Contains(args, "--preset") {
		change = o.q.withPreset(change)
	}
	switch command := args[0] + " " + args[1]; command {
	case "queue set":
		o.wantOutcome(true, o.q.set(change), command)
	case "queue convert":
		o.q.convert(change, group)
	case "group delete":
		delete(o.q.groups, strings.TrimPrefix(args[2], o.name+"-"))
	default:
		o.Fatalf("the model does not know the command %q", args)
	}
	o.q.markDeletable()
}

// checkOptions compares the options at each broker.
func (o *operator) checkOptions() {
	if !o.q.exists {
		return
	}
	for _, b := range o.brokers {
		o.must(b.Engine().Catalog.ReloadNamed(o.Context(), o.name))
	}
	var q api.Queue
	var values map[string]any
	o.mustHTTP("GET", "resources/queues/"+o.name, "", &q)
	o.must(json.Unmarshal(q.Options, &values))
	got := settings{}
	for name := range plainSettings {
		got[name] = fmt.Sprint(values[name])
		if list, _ := values[name].([]any); len(list) > 0 {
			got[name] = strings.NewReplacer(" ", ",", "[", "", "]", "", o.name+"-", "").Replace(got[name])
		}
	}
	if values["order"] == nil {
		got["order"] = map[any]string{true: "partition", false: "none"}[values["ordered"]]
	}
	if !maps.Equal(got, o.q.options) {
		o.Fatalf("the queue has %v, want %v", got, o.q.options)
	}
}
