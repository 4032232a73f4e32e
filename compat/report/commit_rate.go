package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
)

const commitClients = 16

// commitRate compares an application that pushes its events with one that inserts them into a table.
func commitRate() []comparison {
	orders := func(push bool) load {
		return func(l *lab, t target) bench.Side {
			return &orderCommits{url: t.database, table: "public." + l.name(), push: push, payload: payload(bench.Text, jobBytes)}
		}
	}
	return []comparison{
		{name: fmt.Sprint("Commits with `push`, ", commitClients, " clients"), load: orders(true), against: peer{name: "A plain `INSERT`"}, other: orders(false)},
	}
}

// orderCommits is the side whose transactions insert an order and write an event.
type orderCommits struct {
	url, table string
	push       bool // write the event with queen.push
	payload    *bench.Payload

	conns []*pgx.Conn
	begun atomic.Int64
}

func (o *orderCommits) Name() string { return "commits to " + o.table }

func (*orderCommits) Clients() int { return commitClients }

func (o *orderCommits) Prepare(ctx context.Context) error {
	for range commitClients {
		conn, err := pgx.Connect(ctx, o.url)
		if err != nil {
			return err
		}
		o.conns = append(o.conns, conn)
	}
	_, err := o.conns[0].Exec(ctx, fmt.Sprintf(`CREATE TABLE %[1]s (id bigint PRIMARY KEY, state text);
		CREATE TABLE %[1]s_events (id bigserial PRIMARY KEY, payload jsonb, transaction_id text)`, o.table))
	return err
}

func (o *orderCommits) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	to := m.Begin(time.Now(), t)
	var group errgroup.Group
	for i, conn := range o.conns {
		group.Go(func() error {
			for start := time.Now(); start.Before(to); start = time.Now() {
				if err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error { return o.write(ctx, tx) }); err != nil {
					return err
				}
				m.Shard(i).Answered(start, time.Now(), 1, o.payload.Size())
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil || !o.push {
		return err
	}
	return o.awaitPublished(ctx)
}

func (o *orderCommits) write(ctx context.Context, tx pgx.Tx) error {
	order, value := o.begun.Add(1), make([]byte, o.payload.Size())
	o.payload.Fill(value, uint64(order))
	if _, err := tx.Exec(ctx, "INSERT INTO "+o.table+" VALUES ($1, 'paid')", order); err != nil {
		return err
	}
	event := "INSERT INTO " + o.table + "_events (payload, transaction_id) VALUES ($1::jsonb, $2)"
	if o.push {
		event = "SELECT queen.push('events', $1::jsonb, transaction_id => $2)"
	}
	_, err := tx.Exec(ctx, event, string(value), uuid.NewString())
	return err
}

// awaitPublished keeps the broker's backlog out of the other side's turn.
func (o *orderCommits) awaitPublished(ctx context.Context) error {
	return poll.Within(time.Minute).Retry(ctx, func() error {
		var published int64
		err := o.conns[0].QueryRow(ctx, "SELECT COALESCE(sum(end_offset), 0)::bigint FROM queen.partition_info").Scan(&published)
		if err == nil && published != o.begun.Load() {
			return fmt.Errorf("the broker published %d of %d events", published, o.begun.Load())
		}
		return err
	})
}

func (*orderCommits) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

func (o *orderCommits) Close(ctx context.Context) (err error) {
	for _, conn := range o.conns {
		err = errors.Join(err, conn.Close(ctx))
	}
	return err
}
