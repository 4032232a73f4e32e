package doctor

import (
	"fmt"
	"strconv"
	"strings"

	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/broker"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	touchedShown = 20 // names in a finding
	itemsShown   = 5  // groups or ACLs beside a name
)

// change is an upgrade step of the changelog whose cause the previous release's database shows.
type change struct {
	finding string // as in store.UpgradePreview
	problem string // introduces the names
	fix     string

	// The functions are optional.
	applies func(store.Touched) bool   // a rule that SQL cannot apply
	note    func(store.Touched) string // follows a name
	command func(store.Touched) string // follows fix, for the first name
}

var changes = []change{
	{
		finding: "anonymous",
		problem: "clients without a login will no longer be the superuser ANONYMOUS, because these superusers have a password",
		fix: "before the upgrade, give logins to such clients, as local commands and Prometheus may be. " +
			"Or run: queen acl allow ANONYMOUS admin 'topic:*'; queen acl allow ANONYMOUS admin 'group:*'; queen acl allow ANONYMOUS describe cluster",
	},
	{
		finding: "public functions",
		problem: "these SQL functions will refuse a role that may call them only through PUBLIC",
		fix:     "before the upgrade, call grant_push, grant_complete or grant_monitor for each role that uses them",
	},
	{
		finding: "table grants",
		problem: "these roles have grants on Queen's tables, but will have none on the new tables",
		fix:     `before the upgrade, run ALTER DEFAULT PRIVILEGES for them, as under "Privileges" in docs/postgresql.md`,
	},
	{
		finding: "dead letters",
		problem: "these queues have dead letters that can no longer be replayed, because their group is deleted or Kafka consumers have taken it over",
		note:    groupsNote,
		fix:     "if you need them, replay them before the upgrade, which gives every group a copy. Use the queen command of " + store.PreviousRelease,
		command: func(t store.Touched) string {
			return queentype.Command("dlq replay", []string{t.Name}, append(queentype.Flag("group", queentype.GroupName(t.Items[0])), "--all"))
		},
	},
	{
		finding: "rejected messages",
		problem: "these queues have rejected pushes from SQL or timers, and such a call of queen.push or queen.schedule will fail its transaction",
		fix:     "before the upgrade, fix the writers or the queues' options. The reasons are in the view outbox_failed, and in the list of failing timers",
		command: func(t store.Touched) string {
			return queentype.Command("timer list", []string{t.Name}, []string{"--failing"})
		},
	},
	{
		finding: "timer keys",
		problem: "these queues have timers whose keys start with queen-job:, which scheduling again will no longer replace",
		note:    timerNote,
		fix:     "before the upgrade, schedule them under other keys, and cancel the old ones",
		command: func(t store.Touched) string {
			return queentype.Command("timer cancel", []string{t.Name, t.Items[0]}, nil)
		},
	},
	{
		finding: "timer ids",
		applies: broker.RefusesTimer,
		problem: "these queues drop occurrences of a repeating timer with a fixed id, so scheduling it again will be refused",
		note:    timerNote,
		fix:     "before the upgrade, omit the id where your program schedules the timer, or set dedupUntil=completed",
		command: setOption("dedupUntil=completed"),
	},
	{
		finding: "cron steps",
		problem: "these queues have timers whose weekdays have a step across Sunday, so they may fire on other days",
		note:    timerNote,
		fix:     "before the upgrade, list their days instead. FRI-TUE/2 has meant FRI,SUN,MON, and will mean FRI,SUN,TUE",
	},
	{
		finding: "dedup source",
		problem: "in these queues, dedupSource will no longer apply to using(...).push of the Python and Node packages",
		fix:     "if you call that without an id, pass the key or header as the id before you upgrade the packages",
	},
	{
		finding: "future starts",
		problem: "in these queues, a group starts at a time in the future, which a seek or a pop may no longer name",
		note:    groupsNote,
		fix:     "before the upgrade, remove that subscriptionFrom or subscriptionTimestamp from the workers, and start them at that time instead",
	},
	{
		finding: "Kafka commits",
		problem: "in these queues, a Kafka client has committed under the name of an HTTP group, which will count as a seek",
		note:    groupsNote,
		fix:     "if that is a consumer that assigns its own partitions, give it a group of its own before the upgrade",
	},
	{
		finding: "zero retention",
		problem: "these queues have retention.ms=0, which the CLI, the HTTP API and the configuration file will refuse",
		fix:     "before the upgrade, write 1ms instead in your scripts and configuration files, or -1 for no limit",
	},
	{
		finding: "subjects",
		applies: func(t store.Touched) bool {
			_, shared := broker.TopicOfSubject(t.Name)
			return !shared
		},
		problem: "these schema subjects will no longer be shared, but follow the ACLs of a topic",
		note: func(t store.Touched) string {
			topic, _ := broker.TopicOfSubject(t.Name)
			return "topic " + strconv.Quote(topic)
		},
		fix: "before the upgrade, allow their readers describe, and their writers write, on that topic, as in: queen acl allow NAME describe TOPIC",
	},
	{
		finding: "Protobuf",
		applies: func(t store.Touched) bool { return broker.RefusesNextVersion(t, "go") },
		problem: "these Protobuf subjects have a nested message after a map, so a new version with that order will be refused",
		note: func(t store.Touched) string {
			if broker.RefusesNextVersion(t, "") {
				return ""
			}
			return "only from Go's serializer"
		},
		fix: "with the next change, declare nested messages before maps, register the file with queen schema register, and soft-delete the old version",
	},
	{
		finding: "no workers",
		problem: "these queues will keep finished jobs until the default group has run them, and it has never read them",
		fix:     "if named groups will run the jobs, list them in workerGroups, and other readers in retentionGroups",
		command: setOption("workerGroups=GROUP"),
	},
	{
		finding: "recorded workers",
		problem: "the upgrade will record the present workers of these queues",
		note: func(t store.Touched) string {
			if len(t.Others) == 0 {
				return "workerGroups " + listGroups(t.Items)
			}
			return "workerGroups " + listGroups(t.Items) + "; retentionGroups gains " + listGroups(t.Others)
		},
		fix: "add workerGroups where your programs create such queues, and queen.worker.groups where Terraform manages these. " +
			"Remove a group from both options when you delete it. While a " + store.PreviousRelease + " broker runs, list a new group in retentionGroups before it starts",
	},
	{
		finding: "Kafka workers",
		problem: "these queues have dedupUntil=completed, and will hold an id until a Kafka consumer group commits its message",
		note:    groupsNote,
		fix:     "check that the group commits, and that it may start at the oldest message where it has no offset. Otherwise name other workerGroups before the upgrade",
	},
	{
		finding: "default group ACLs",
		problem: "the default group will need an ACL, so the upgrade will add one for each principal that may read a topic",
		note:    func(t store.Touched) string { return listCapped(t.Items, itemsShown, strconv.Quote) },
		fix: "after the upgrade, remove those of principals that should not take jobs. " +
			"Add the others to your scripts, and to tools such as Terraform that delete unknown ACLs",
	},
	{
		finding: "key hash",
		problem: "these topics have order=key, and will get queen.key.hash=any, so that they accept any partitioner",
		fix:     "after the upgrade, state their producers' hash, also in Terraform's configuration",
		command: setOption("keyHash=HASH"),
	},
	{
		finding: "kept windows",
		problem: "these topics have a repeating timer with a fixed id, and will get queen.dedup.window.seconds=0, so that they keep its occurrences",
		fix:     "if Terraform manages them, add that to its configuration",
	},
	{
		finding: "dedup scope",
		problem: "these topics will go on deduplicating within each partition, and queen doctor will warn until you choose a scope",
		fix:     "after the upgrade, set dedupScope=queue, or dedupScope=partition to keep the scope",
		command: setOption("dedupScope=queue"),
	},
}

func groupsNote(t store.Touched) string { return "groups " + listGroups(t.Items) }
func timerNote(t store.Touched) string  { return "such as " + strconv.Quote(t.Items[0]) }

func setOption(option string) func(store.Touched) string {
	return func(t store.Touched) string { return queentype.SetOptionsCommand(t.Name, option) }
}

func listGroups(groups []string) string {
	return listCapped(groups, itemsShown, func(group string) string { return strconv.Quote(queentype.GroupName(group)) })
}

// listCapped describes the first elements of a list, and counts the rest.
func listCapped[T any](all []T, shown int, describe func(T) string) string {
	var texts []string
	for _, element := range all[:min(len(all), shown)] {
		texts = append(texts, describe(element))
	}
	if len(all) > shown {
		texts = append(texts, fmt.Sprintf("and %d more", len(all)-shown))
	}
	return strings.Join(texts, ", ")
}

// reportUpgrade is the check of a schema that an earlier release has left.
func reportUpgrade(p *store.UpgradePreview, r *report) {
	if p.TooOld {
		r.warn("the schema is older than that of "+store.PreviousRelease+", so this command cannot tell what the upgrade will touch",
			`read the upgrade notes in CHANGELOG.md for each release after yours, stop all brokers, and run queen migrate; see "From an older release" in docs/upgrade.md. `+
				"Or upgrade to "+store.PreviousRelease+" first, and run this command again")
		return
	}
	for _, err := range p.Refusals {
		r.fail("the migration would stop: "+err.Error(), "do as described, and run queen doctor again")
	}
	for _, c := range changes {
		if err := p.Unread[c.finding]; err != nil {
			r.warn(fmt.Sprintf("cannot check the upgrade's change %q: %v", c.finding, err), "run queen doctor again with the brokers' role, when the database is less busy")
		}
		c.report(p.Touched[c.finding], r)
	}
	found := "shows nothing that the upgrade will touch"
	if len(r.findings) > 0 {
		found = "has the findings above"
	}
	r.warn(fmt.Sprintf("the schema is that of %s, and %s; a database cannot show how programs, scripts and flags use Queen", store.PreviousRelease, found),
		`read the upgrade steps in CHANGELOG.md for those, and then run queen migrate; see docs/upgrade.md`)
}

func (c *change) report(candidates []store.Touched, r *report) {
	var touched []store.Touched
	for _, t := range candidates {
		if c.applies == nil || c.applies(t) {
			touched = append(touched, t)
		}
	}
	if len(touched) == 0 {
		return
	}
	fix := c.fix
	if c.command != nil {
		fix += ", as in: " + c.command(touched[0])
	}
	r.warn(c.problem+": "+listCapped(touched, touchedShown, c.describe), fix)
}

func (c *change) describe(t store.Touched) string {
	if c.note != nil {
		if note := c.note(t); note != "" {
			return fmt.Sprintf("%q (%s)", t.Name, note)
		}
	}
	return strconv.Quote(t.Name)
}

// reportDefaultLimit states the storage limit that an external database gets with the upgrade. It warns unless the tables are far below it.
func reportDefaultLimit(p *store.UpgradePreview, r *report) {
	const fix = "start the new brokers with a --max-storage that fits the disk, or with --max-storage unlimited"
	limit := broker.DefaultStorageLimit(p.TableBytes)
	detail := fmt.Sprintf("after the upgrade, brokers without --max-storage will limit Queen's tables to %s; they take %s now", terminal.ByteSize(limit), terminal.ByteSize(p.TableBytes))
	if p.TableBytesErr != nil {
		r.warn("cannot read the size of Queen's tables, which the default limit needs: "+p.TableBytesErr.Error(), fix)
	} else if p.TableBytes > limit/10 {
		r.warn(detail, fix)
	}
	r.otherwiseOK("%s", detail)
}
