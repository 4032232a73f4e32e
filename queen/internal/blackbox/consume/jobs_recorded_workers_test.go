//go:build long

package consume_test

import (
	"fmt"
	"os"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAnUpgradeRecordsThePresentWorkers(t *testing.T) {
	t.Parallel()
	log := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	jobs := queentype.OptionsPatch{Order: new(queentype.OrderNone), DeleteCompleted: new(true)}
	plain := queentype.OptionsPatch{DeleteCompleted: new(true)}
	listing := func(jobQueue bool, groups ...string) queentype.OptionsPatch {
		return queentype.OptionsPatch{Order: new(queentype.OrderOf(jobQueue, false)), RetentionGroups: &groups}
	}
	// The groups have finished both jobs, or have started after them.
	cases := map[string]struct {
		options                   queentype.OptionsPatch
		http, kafka, late, sought []string
		want                      string // workerGroups, retentionGroups and the log start
	}{
		"no group":          {options: jobs, want: `[] [] 0`},
		"default":           {options: jobs, http: []string{"", "a"}, kafka: []string{"k"}, want: `[] [] 2`},
		"named":             {options: jobs, http: []string{"a", "b"}, want: `["a" "b"] [] 2`},
		"other readers":     {options: jobs, http: []string{"a"}, kafka: []string{"k"}, want: `["a"] ["k"] 2`},
		"only readers":      {options: jobs, kafka: []string{"k"}, want: `[] [] 0`},
		"late groups":       {options: jobs, http: []string{"a"}, late: []string{"", "b"}, sought: []string{"c"}, want: `["a"] ["" "b" "c"] 2`},
		"only late groups":  {options: jobs, late: []string{"a"}, want: `["a"] [] 0`},
		"a comma":           {options: jobs, http: []string{"a", "b,c"}, want: `["a"] ["b,c"] 2`},
		"Kafka consumers":   {options: plain, kafka: []string{"k"}, late: []string{"a"}, want: `["k"] ["a"] 2`},
		"listed":            {options: listing(false, "k"), http: []string{"a"}, kafka: []string{"k"}, want: `["k"] ["k"] 2`},
		"listed workers":    {options: listing(true, "a"), http: []string{"a", "b"}, want: `["a"] ["a"] 2`},
		"listed readers":    {options: listing(true, "k"), http: []string{"", "a"}, kafka: []string{"k"}, want: `["" "a"] ["k"] 2`},
		"listed default":    {options: listing(false, "", "a"), http: []string{"", "a"}, want: `[] ["" "a"] 2`},
		"deletes nothing":   {options: listing(true), http: []string{"a"}, want: `[] [] 0`},
		"names its workers": {options: queentype.OptionsPatch{DeleteCompleted: new(true), WorkerGroups: &[]string{"w"}}, http: []string{"a"}, want: `["w"] [] 0`},
	}
	topics := map[string]topic{}
	for name, c := range cases {
		q := newTopic(log, nil, fmt.Sprint("t", topicCount.Add(1)))
		topics[name] = q
		q.push("0", "ab")
		for _, group := range c.http {
			q.completeAs(group, "a1 b1")
		}
		for _, group := range c.kafka {
			q.commitAs(group, 2)
		}
		for _, group := range c.late {
			q.popWith(queentype.PopRequest{Queue: q.name, Group: group, FromEnd: true}, "")
		}
		for _, group := range c.sought {
			q.Must(enginetest.ErrorOf(q.Seek(t.Context(), group, q.name, "", queentype.SeekTo{End: true})))
		}
		q.merge(c.options)
	}
	versions := enginetest.Query[int64](t, log.DB, `SELECT catalog_version FROM cluster`)
	migration, err := os.ReadFile("../../../../store/schema/0087_record_workers.sql")
	log.Must(err)
	log.Exec(string(migration))
	log.Want(log.Count(fmt.Sprint(`queues WHERE workers_recorded <> (version > `, versions, `)`)), 0) // running brokers reload them

	for name, q := range topics {
		got, err := q.Configure(t.Context(), q.name, queentype.OptionsPatch{Merge: true, RetryLimit: new(7)})
		q.Must(err)
		o := got.Queue.Options
		q.Want(fmt.Sprintf("%s: %q %q %d", name, o.WorkerGroups, o.RetentionGroups, q.logStart()), name+": "+cases[name].want)
	}
}
