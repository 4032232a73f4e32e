//go:build long

package upgrade

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// finding is a line of the report of queen doctor.
type finding struct{ Check, Status, Detail, Fix string }

type doctorReport []finding

// doctor runs the current queen doctor. It fails the test unless the exit code agrees with the findings.
func doctor(t *testing.T, args ...string) (report doctorReport) {
	t.Helper()
	binary, err := currentBinary()
	check(t, err)
	out, exit := exec.CommandContext(t.Context(), binary, append([]string{"doctor", "--output=json"}, args...)...).Output()
	check(t, json.Unmarshal(out, &report))
	if failed := slices.ContainsFunc(report, func(f finding) bool { return f.Status == "fail" }); failed != (exit != nil) {
		t.Errorf("queen doctor ended with %v: %+v", exit, report)
	}
	return report
}

// of returns the findings of a check.
func (r doctorReport) of(check string) doctorReport {
	return slices.DeleteFunc(slices.Clone(r), func(f finding) bool { return f.Check != check })
}

// about returns the only finding whose detail contains a text.
func (r doctorReport) about(t *testing.T, text string) finding {
	t.Helper()
	found := slices.DeleteFunc(slices.Clone(r), func(f finding) bool { return !strings.Contains(f.Detail, text) })
	if len(found) != 1 {
		t.Errorf("%d findings contain %q, want 1", len(found), text)
		return finding{}
	}
	return found[0]
}

// names returns the list that ends the detail of a finding.
func (f finding) names() string {
	_, list, _ := strings.Cut(f.Detail, `: "`)
	return `"` + list
}

func TestDoctorFindsNothingInACleanInstallationOfThePreviousRelease(t *testing.T) {
	t.Parallel()
	cfg := broker.Config{DataDir: broker.TempDataDir(t)}
	old := start(t, previousRelease.binary, cfg)
	old.call(t, "POST /api/v1/configure", `{"queue":"mail","preset":"jobs"}`)
	old.push(t, "mail", "a", "b")
	old.ack(t, at(old.pop(t, "mail", ""), 0), "completed")
	check(t, old.kafka(t, kgo.AllowAutoTopicCreation()).ProduceSync(t.Context(), record("events", "k", "v")).FirstErr())

	wantNoNoise := func(report doctorReport) {
		t.Helper()
		equal(t, "findings on the schema", len(report.of("schema")), "1")
		equal(t, "where the rest is", strings.Contains(report.about(t, "shows nothing that the upgrade will touch").Fix, "CHANGELOG.md"), "true")
		equal(t, "a check of the new schema", report.of("workers"), "[{workers skip runs after the upgrade }]")
		for _, f := range report {
			ofThisMachine := slices.Contains([]string{"disk", "durability", "long transactions"}, f.Check)
			if f.Fix != "" && f.Check != "schema" && !ofThisMachine {
				t.Errorf("a clean installation has the finding %+v", f)
			}
		}
	}
	wantNoNoise(doctor(t, "--data-dir", cfg.DataDir))
	check(t, old.Stop(timeout))
	wantNoNoise(doctor(t, "--data-dir", cfg.DataDir))

	old = start(t, previousRelease.binary, cfg)
	equal(t, "schema version", openDatabase(t, cfg.DataDir).column(t, `SELECT version::text FROM schema_version`), "[80]")
	equal(t, "push", old.push(t, "mail", "b", "c"), "[duplicate queued]")
}

func TestDoctorNamesWhatTheUpgradeTouches(t *testing.T) {
	t.Parallel()
	db := externalDatabase(t)
	cfg := broker.Config{DatabaseURL: db.url}
	old := start(t, previousRelease.binary, cfg)
	storeTouchedQueues(t, old, db)
	storeTouchedTimers(t, old, db)
	storeTouchedSchemas(t, old)
	storeTouchedRights(t, old, db)

	report := doctor(t, "--database-url", db.url)
	want := map[string]string{
		"superuser ANONYMOUS":   `"root"`,
		"only through PUBLIC":   `"push"`,
		"none on the new":       `"reader"`,
		"no longer be replayed": `"letters" (groups "it's\u202e gone", "taken")`,
		"have rejected":         `"compacted", "compacted-timers"`,
		"queen-job:":            `"reminders" (such as "queen-job:1")`,
		"drop occurrences":      `"not-yet" (such as "often"), "rebuilds" (such as "often")`,
		"step across Sunday":    `"weekly" (such as "across")`,
		"dedupSource":           `"by-key"`,
		"in the future":         `"letters" (groups "early")`,
		"count as a seek":       `"letters" (groups "moved")`,
		"retention.ms=0":        `"fleeting"`,
		"no longer be shared":   `"common-types" (topic "common")`,
		"after a map":           `"misread-value", "several-value" (only from Go's serializer)`,
		"has never read them":   `"unread"`,
		"present workers":       `"audited" (workerGroups "mailers"; retentionGroups gains "audit"), "kafka-jobs" (workerGroups "consumers"), "mail" (workerGroups "mailers")`,
		"will hold an id":       `"kafka-jobs" (groups "consumers")`,
		"will need an ACL":      `"User:ann" ("__QUEUE_MODE__:mail", "__QUEUE_MODE__:shop.*")`,
		"key.hash=any":          `"keyed"`,
		"window.seconds=0":      `"ticks"`,
		"within each partition": `"by-key"`,
	}
	for text, names := range want {
		equal(t, text, report.about(t, text).names(), names)
	}
	report.about(t, "has the findings above")
	equal(t, "findings on the schema", len(report.of("schema")), fmt.Sprint(len(want)+1))
	_, command, _ := strings.Cut(report.about(t, "no longer be replayed").Fix, "as in: ")
	equal(t, "a command with an unprintable name", command, `queen dlq replay letters --group $'it\047s\342\200\256\040gone' --all`)
	report.about(t, "will limit Queen's tables to 9.3 GiB")

	// The migration and the new broker do as the report has said.
	const acls = `SELECT concat_ws(' ', principal, name, pattern) FROM acls WHERE kind = 3 ORDER BY 1`
	equal(t, "ACLs on groups before", db.column(t, acls), "[User:cat __QUEUE_MODE__:mail 3]")
	check(t, old.Stop(timeout))
	current := start(t, currentBinary, cfg)
	equal(t, "ACLs on groups", db.column(t, acls), "[User:ann __QUEUE_MODE__:mail 3 User:ann __QUEUE_MODE__:shop. 4 User:cat __QUEUE_MODE__:mail 3]")
	equal(t, "recorded workers", db.column(t, `SELECT concat(name, worker_groups, retention_groups) FROM queues WHERE workers_recorded ORDER BY name`),
		"[audited{mailers}{audit} kafka-jobs{consumers}{} mail{mailers}{}]")
	equal(t, "any hash", db.column(t, `SELECT name FROM queues WHERE configs ->> 'queen.key.hash' = 'any'`), "[keyed]")
	equal(t, "kept windows", db.column(t, `SELECT name FROM queues WHERE configs ->> 'queen.dedup.window.seconds' = '0'`), "[ticks]")
	poll.Until(t, "the default storage limit", func() bool {
		return fmt.Sprint(db.column(t, `SELECT max_bytes::text FROM storage_limit`)) == "[10000000000]"
	})
	status := func(route, body string) int {
		status, _, err := current.request(t.Context(), route, body)
		check(t, err)
		return status
	}
	equal(t, "a push without a login", status("POST /api/v1/push", pushBody("mail", "x")), "401")
	current.HTTP = "root:" + rootPassword + "@" + current.HTTP
	for timer, refused := range fixedIDTimers {
		equal(t, "refusal of "+timer, status("POST /api/v1/timers", timer) == 400, fmt.Sprint(refused))
	}
	for subject, refused := range map[string]bool{"misread-value": true, "several-value": false, "used-value": false} {
		next := protobufBody(strings.Replace(protobufFiles[subject], "string id = 1;", "string id = 1; string added = 9;", 1))
		equal(t, "refusal of the next version of "+subject, status("POST /registry/subjects/"+subject+"/versions", next) == 422, fmt.Sprint(refused))
	}
	equal(t, "after the migration", doctor(t, "--database-url", db.url).of("schema")[0].Status, "ok")
}

// createTopic takes its configs as NAME=VALUE.
func createTopic(t *testing.T, n node, name string, partitions int32, configs ...string) {
	t.Helper()
	values := map[string]*string{}
	for _, config := range configs {
		name, value, _ := strings.Cut(config, "=")
		values[name] = &value
	}
	_, err := kadm.NewClient(n.kafka(t)).CreateTopic(t.Context(), partitions, 1, values, name)
	check(t, err)
}

// consumeAsGroup reads and commits a record as a member of a Kafka consumer group.
func consumeAsGroup(t *testing.T, n node, topic, group string) {
	t.Helper()
	client := n.kafka(t, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit())
	defer client.Close()
	fetches := client.PollRecords(t.Context(), 1)
	check(t, fetches.Err(), client.CommitRecords(t.Context(), fetches.Records()...))
}

// storeTouchedQueues, like the functions below, gives each finding an example that it must name, and a similar one that it must not.
func storeTouchedQueues(t *testing.T, n node, db database) {
	for queue, options := range map[string]string{
		"mail": `{}`, "audited": `{}`, "unread": `{}`, "default": `{}`, "named": `{"workerGroups":["mailers"]}`,
	} {
		n.call(t, "POST /api/v1/configure", fmt.Sprintf(`{"queue":%q,"preset":"jobs","options":%s}`, queue, options))
		n.push(t, queue, "a", "b", "c", "d")
	}
	n.pop(t, "mail", "mailers")
	n.pop(t, "audited", "mailers")
	consumeAsGroup(t, n, "audited", "audit")
	n.pop(t, "default", "")
	n.pop(t, "named", "mailers")
	n.call(t, "POST /api/v1/configure", `{"queue":"kafka-jobs","options":{"deleteCompleted":true,"dedupUntil":"completed"}}`)
	n.push(t, "kafka-jobs", "a", "b")
	consumeAsGroup(t, n, "kafka-jobs", "consumers")

	n.push(t, "letters", "a")
	const gone = "it's%E2%80%AE%20gone" // the override of the text's direction is no control character
	for _, group := range []string{gone, "taken", "moved", "alive"} {
		n.ack(t, at(n.pop(t, "letters", group), 0), "dlq")
	}
	n.call(t, "DELETE /api/v1/consumer-groups/"+gone, "")
	n.push(t, "letters", "b")
	consumeAsGroup(t, n, "letters", "taken")
	check(t, kadm.NewClient(n.kafka(t)).CommitAllOffsets(t.Context(), "moved", kadm.OffsetsList{{Topic: "letters", At: 2, LeaderEpoch: -1}}.Offsets()))
	n.call(t, "GET /api/v1/pop/queue/letters?consumerGroup=early&subscriptionFrom=2999-01-01T00:00:00Z", "")
	n.call(t, "GET /api/v1/pop/queue/letters?consumerGroup=late&subscriptionFrom=2001-01-01T00:00:00Z", "")

	createTopic(t, n, "by-key", 2, "queen.dedup.source=key", "queen.dedup.window.seconds=60")
	createTopic(t, n, "by-id", 2, "queen.dedup.scope=queue", "queen.dedup.window.seconds=60")
	for topic, partitions := range map[string]int32{"keyed": 2, "keyed-single": 1} {
		createTopic(t, n, topic, partitions)
		n.call(t, "POST /api/v1/configure", fmt.Sprintf(`{"queue":%q,"mode":"merge","options":{"order":"key"}}`, topic))
	}
	createTopic(t, n, "fleeting", 1, "retention.ms=0")
	createTopic(t, n, "brief", 1, "retention.ms=1")
	createTopic(t, n, "compacted", 1, "cleanup.policy=compact")
	db.exec(t, `SELECT push('compacted', '"without a key"'), push('brief', '1')`)
	poll.Until(t, "the rejection", func() bool { return len(db.column(t, `SELECT queue FROM outbox_failed`)) == 1 })
}

// fixedIDTimers says of each request whether the current release refuses it.
var fixedIDTimers = map[string]bool{
	`[{"op":"schedule","queue":"rebuilds","timerKey":"often","data":1,"every":"30m","txn":"x"}]`: true,
	`[{"op":"schedule","queue":"not-yet","timerKey":"often","data":1,"every":"30m","txn":"x"}]`:  true,
	`[{"op":"schedule","queue":"rebuilds","timerKey":"daily","data":1,"every":"24h","txn":"y"}]`: false,
	`[{"op":"schedule","queue":"ticks","timerKey":"often","data":1,"every":"30m","txn":"x"}]`:    false,
}

func storeTouchedTimers(t *testing.T, n node, db database) {
	n.push(t, "rebuilds", "a")
	createTopic(t, n, "ticks", 1)
	createTopic(t, n, "tocks", 1)
	for timer := range fixedIDTimers {
		n.call(t, "POST /api/v1/timers", timer)
	}
	n.call(t, "POST /api/v1/timers", `[{"op":"schedule","queue":"tocks","timerKey":"often","data":1,"every":"30m"},
		{"op":"schedule","queue":"rebuilds","timerKey":"queen-jobs","data":1,"every":"30m"}]`)
	n.call(t, "POST /api/v1/timers", `[{"op":"schedule","queue":"weekly","timerKey":"across","data":1,"cron":"0 0 * 2 FRI-2/2"},
		{"op":"schedule","queue":"weekly","timerKey":"a-plain","data":1,"cron":"0 22-2/2 * 2 1-FRI/2,sat-mon,6-0/1"}]`)
	createTopic(t, n, "compacted-timers", 1, "cleanup.policy=compact")
	db.exec(t, `SELECT schedule('reminders', k, '1', now() + interval '1 year') FROM unnest('{a,queen-job:1,queen-job:2}'::text[]) k;
		SELECT schedule('compacted-timers', 'k', '"without a key"', now())`)
	poll.Until(t, "the timer to fail", func() bool {
		return len(db.column(t, `SELECT queue FROM timer_info WHERE last_error IS NOT NULL`)) == 1
	})
}

// protobufFiles has the body of each subject's message.
var protobufFiles = map[string]string{
	"misread-value": `string id = 1; map<string, Money> prices = 2; message Line { string sku = 1; }`,
	"several-value": `string id = 1; map<string, Money> prices = 2; message A { string a = 1; } message B { string b = 1; } A a = 3; B b = 4;`,
	"used-value":    `string id = 1; map<string, Money> prices = 2; message Line { string sku = 1; } Line line = 3;`,
}

func protobufBody(message string) string {
	return fmt.Sprintf(`{"schemaType":"PROTOBUF","schema":%q,"references":[{"name":"money.proto","subject":"money-types.proto","version":1}]}`,
		`syntax = "proto3"; import "money.proto"; message Order { `+message+` }`)
}

func storeTouchedSchemas(t *testing.T, n node) {
	n.call(t, "POST /registry/subjects/currency.proto/versions", `{"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message Currency { string code = 1; }"}`)
	n.call(t, "POST /registry/subjects/money-types.proto/versions", `{"schemaType":"PROTOBUF","references":[{"name":"currency.proto","subject":"currency.proto","version":1}],
		"schema":"syntax = \"proto3\"; import \"currency.proto\"; message Money { Currency currency = 1; }"}`)
	for subject, message := range protobufFiles {
		n.call(t, "POST /registry/subjects/"+subject+"/versions", protobufBody(message))
	}
	n.call(t, "POST /registry/subjects/common-types/versions", `{"schema":"\"int\""}`)
}

const rootPassword = "a-password-for-the-test"

func storeTouchedRights(t *testing.T, n node, db database) {
	n.call(t, "POST /api/v1/acls", `{"acls":[
		{"principal":"User:ann","operation":"read","resourceType":"topic","resourceName":"mail"},
		{"principal":"User:ann","operation":"all","resourceType":"topic","resourceName":"shop.","patternType":"prefixed"},
		{"principal":"User:bob","operation":"write","resourceType":"topic","resourceName":"mail"},
		{"principal":"User:cat","operation":"read","resourceType":"topic","resourceName":"mail"},
		{"principal":"User:cat","operation":"read","resourceType":"group","resourceName":"__QUEUE_MODE__:mail"}]}`)
	n.call(t, "POST /api/v1/users", `{"name":"ann","password":"`+rootPassword+`"}`)
	n.call(t, "POST /api/v1/users", `{"name":"root","password":"`+rootPassword+`","superuser":true}`)
	db.exec(t, `CREATE ROLE reader; CREATE ROLE serving; GRANT SELECT ON ALL TABLES IN SCHEMA queen TO reader, serving;
		ALTER DEFAULT PRIVILEGES IN SCHEMA queen GRANT SELECT ON TABLES TO serving;
		DO $$ BEGIN EXECUTE (SELECT string_agg(format('GRANT EXECUTE ON FUNCTION %s TO PUBLIC', oid::regprocedure), ';') FROM pg_proc WHERE proname = 'push'); END $$`)
}

func TestDoctorNamesThePublicationThatStopsTheMigration(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t, "wal_level = logical")
	db := connect(t, server.URL)
	check(t, db.migrate(t, previousRelease.binary))
	db.exec(t, `CREATE PUBLICATION everything FOR ALL TABLES`)
	equal(t, "findings without a slot", len(doctor(t, "--database-url", db.url).of("schema")), "1")

	db.exec(t, `SELECT pg_create_logical_replication_slot('replica', 'pgoutput')`)
	wantSameRefusal(t, db, `["everything"]`)
}

func TestDoctorNamesTheOlderBrokerThatStopsTheMigration(t *testing.T) {
	t.Parallel()
	db := externalDatabase(t)
	start(t, releases[len(releases)-2].binary, broker.Config{DatabaseURL: db.url})
	report := doctor(t, "--database-url", db.url).of("schema")
	if fix := report.about(t, "older than that of "+previousRelease.name).Fix; len(report) != 1 || !strings.Contains(fix, "stop all brokers") {
		t.Errorf("the findings on its own schema: %+v", report)
	}

	check(t, db.migrate(t, previousRelease.binary))
	wantSameRefusal(t, db, "stop all older brokers")
}

// wantSameRefusal expects a failed check with a text, and a migration that fails for the same reason.
func wantSameRefusal(t *testing.T, db database, text string) {
	t.Helper()
	found := doctor(t, "--database-url", db.url).of("schema").about(t, text)
	refusal := fmt.Sprint(db.migrate(t, currentBinary))
	if found.Status != "fail" || !strings.Contains(refusal, strings.TrimPrefix(found.Detail, "the migration would stop: ")) {
		t.Errorf("queen doctor found %+v, and queen migrate ended with %s", found, refusal)
	}
}
