//go:build release

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// With embedded PostgreSQL, the database restarts too.
func TestGroupsSurviveARestart(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, "", 1)
	d.start(0)
	d.startGroups(4)
	d.stop(0)
	d.start(0)
	d.verify("the restart")
}

// PostgreSQL recovers by itself. That begins a database epoch, which must keep the groups' members.
func TestGroupsSurviveABackendCrash(t *testing.T) {
	t.Parallel()
	url := databaseWithoutBrokers(t)
	d := newDeployment(t, url, 2)
	d.start(0)
	d.start(1)
	d.startGroups(4)
	query := func(sql string) (n int, err error) {
		conn, err := pgx.Connect(d.ctx, url)
		if err != nil {
			return 0, err
		}
		defer func() { _ = conn.Close(d.ctx) }()
		err = conn.QueryRow(d.ctx, sql).Scan(&n)
		return n, err
	}
	before, err := query(`SELECT epoch FROM queen.cluster`)
	d.check(err)
	backend, err := query(`SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'`)
	d.check(err)
	d.check(syscall.Kill(backend, syscall.SIGKILL))
	d.until("a new database epoch", func() bool {
		epoch, err := query(`SELECT epoch FROM queen.cluster`)
		return err == nil && epoch > before
	})
	d.verify("the crash")
}

// TestGroupsSurviveADeploy adds brokers, restarts each and kills one, under running groups.
// make deploy-test runs it with more groups, and also checks them while a broker is down.
func TestGroupsSurviveADeploy(t *testing.T) {
	t.Parallel()
	full := os.Getenv("DEPLOY_GROUPS") != ""
	groups, err := strconv.Atoi(cmp.Or(os.Getenv("DEPLOY_GROUPS"), "4"))
	if err != nil || groups < 1 {
		t.Fatal("DEPLOY_GROUPS must be a positive number")
	}
	d := newDeployment(t, databaseWithoutBrokers(t), 3)
	d.start(0)
	d.startGroups(groups)
	d.start(1)
	d.start(2)
	d.verify("adding two brokers")
	for i := range d.brokers {
		d.stop(i)
		if full {
			d.verify(fmt.Sprint("stopping broker ", i))
		}
		d.start(i)
		if full || i == len(d.brokers)-1 {
			d.verify(fmt.Sprint("restarting broker ", i))
		}
	}
	victim := d.coordinatorOf(d.members[0].group)
	d.check(d.brokers[victim].Swap(nil).Kill())
	if !full {
		d.start(victim) // inherits the slots without waiting for a timeout
	}
	d.verify("killing a coordinator")
}

// databaseWithoutBrokers returns the URL of an empty database.
func databaseWithoutBrokers(t *testing.T) string {
	t.Helper()
	pg, err := broker.Postgres(harness.Server(t))
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), pg.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	if _, err := conn.Exec(t.Context(), `CREATE DATABASE deploy`); err != nil {
		t.Fatal(err)
	}
	return strings.Replace(pg.URL(), "/queen?", "/deploy?", 1)
}
