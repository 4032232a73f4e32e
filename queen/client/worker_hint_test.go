//go:build long

package client_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

func TestWorkerSaysOnceWhyHandlersAreIdle(t *testing.T) {
	t.Parallel()
	const command = "; if the jobs need no order, run: queen queue convert " + jobs + " order=none --group " + group
	for name, test := range map[string]struct {
		jobs, partitions, concurrency int
		order, options, want          string
	}{
		"one partition":     {6, 1, 3, "", "{}", "only one job runs at a time"},
		"few partitions":    {6, 2, 3, "", "{}", "only 2 jobs run at a time"},
		"enough partitions": {6, 3, 3, "", "{}", ""},
		"no waiting job":    {1, 1, 3, "", "{}", ""},
		"one handler":       {6, 1, 1, "", "{}", ""},
		"chosen order":      {6, 1, 3, "partition", "{}", ""},
		"no order":          {6, 1, 3, "", `{"order":"none"}`, ""},
		"order by key":      {6, 1, 3, "", `{"order":"key"}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t)
			c.configure(jobs, test.options)
			c.fill(test.jobs, test.partitions)
			var log logs.Buffer
			cfg := client.WorkerConfig{Concurrency: test.concurrency, Order: test.order, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			c.start(cfg, func(context.Context, *client.Job) error {
				poll.Until(t, "the hint", func() bool { return strings.Contains(log.String(), test.want) })
				return nil
			}).drain()
			got := log.String()
			if test.want == "" && got != "" || test.want != "" && (!strings.Contains(got, test.want) || strings.Count(got, command) != 1) {
				t.Errorf("want %q, got the log:\n%s", test.want, got)
			}
		})
	}
}
