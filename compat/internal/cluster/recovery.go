package cluster

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

func (d *Database) pgbackrest(ctx context.Context, args ...string) error {
	_, err := d.Run(ctx, append([]string{"pgbackrest", "--config=" + d.path("pgbackrest.conf"), "--stanza=queen"}, args...)...)
	return err
}

// Backup takes a full base backup of the primary.
func (c *Cluster) Backup(ctx context.Context) error {
	primary, err := c.AwaitHealthy(ctx)
	if err != nil {
		return err
	}
	return primary.pgbackrest(ctx, "backup", "--type=full")
}

// Timeline returns the primary's timeline.
func (c *Cluster) Timeline(ctx context.Context) (int, error) {
	var state struct{ Timeline int }
	primary, err := c.AwaitHealthy(ctx)
	if err == nil {
		err = c.request(ctx, http.MethodGet, primary.api("patroni"), nil, &state)
	}
	return state.Timeline, err
}

// Recover replaces the database with its state at a time in a timeline's history, by the steps in
// cmd/queen/packaging/cluster/README.md. The brokers must be stopped.
func (c *Cluster) Recover(ctx context.Context, target time.Time, timeline int) error {
	primary, err := c.AwaitHealthy(ctx)
	if err != nil {
		return err
	}
	if err := primary.pgbackrest(ctx, "check"); err != nil { // archives the latest WAL
		return err
	}
	if err := each(c.Databases, func(d *Database) error { return errors.Join(d.patroni.stop(), os.RemoveAll(d.path("postgresql"))) }); err != nil {
		return err
	}
	first := c.Databases[0]
	remove := first.patronictl(ctx, "remove", "queen")
	remove.Stdin = strings.NewReader("queen\nYes I am aware\n")
	if _, err := output(remove); err != nil {
		return err
	}
	const file = "patroni/recovery.yml"
	text, err := first.expand("recovery.yml", map[string]string{
		"TARGET_TIME": target.UTC().Format("2006-01-02 15:04:05.000000-07"), "TARGET_TIMELINE": strconv.Itoa(timeline),
	})
	if err := errors.Join(err, first.write(file, []byte(text)), first.Start()); err != nil {
		return err
	}
	if err := first.awaitLeader(ctx); err != nil {
		return err
	}
	if err := errors.Join(os.Remove(first.path(file)), each(c.Databases[1:], (*Database).Start)); err != nil {
		return err
	}
	_, err = c.AwaitHealthy(ctx)
	return err
}
