package cluster

import (
	"context"
	"errors"
	"slices"
)

// MoveToEtcdV3 replaces 0.3.0's files for etcd and Patroni with this repository's, by the steps in
// cmd/queen/packaging/cluster/README.md. PostgreSQL keeps running.
func (c *Cluster) MoveToEtcdV3(ctx context.Context) error {
	primary, err := c.AwaitHealthy(ctx)
	if err != nil {
		return err
	}
	if _, err := primary.Patronictl(ctx, "pause", "--wait"); err != nil {
		return err
	}
	if err := each(c.Databases, func(d *Database) error { return d.patroni.stop() }); err != nil {
		return err
	}
	_, err = output(primary.command(ctx, nil, "curl", "--fail", "--cacert", "ca.crt", "--cert", "tls.crt", "--key", "tls.key",
		"-X", "DELETE", "https://"+c.Brokers[0].Address+":2379/v2/keys/service?recursive=true"))
	if err != nil {
		return err
	}

	c.source = c.repository
	c.KillEtcd()
	if err := errors.Join(c.StartEtcd(), each(c.Databases, func(d *Database) error { return d.render("patroni/patroni.yml") })); err != nil {
		return err
	}
	if err := primary.Start(); err != nil {
		return err
	}
	if err := primary.awaitLeader(ctx); err != nil {
		return err
	}
	standbys := slices.DeleteFunc(slices.Clone(c.Databases), func(d *Database) bool { return d == primary })
	if err := each(standbys, (*Database).Start); err != nil {
		return err
	}
	if _, err := c.AwaitHealthy(ctx); err != nil {
		return err
	}
	_, err = primary.Patronictl(ctx, "resume", "--wait") // fails unless the pause has outlasted the move
	return err
}
