package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"syscall"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/process"
	"queenmq/store/delay"
)

const ordersTable = `(id bigint PRIMARY KEY, customer uuid NOT NULL, total numeric(12, 2) NOT NULL, placed_at timestamptz NOT NULL, note text)`

// These take the table's name.
const (
	ordersFunction = `; CREATE FUNCTION public.%[1]s(records jsonb) RETURNS void LANGUAGE sql AS $$
		INSERT INTO public.%[1]s SELECT o.* FROM jsonb_array_elements(records) r, jsonb_populate_record(NULL::public.%[1]s, r -> 'value') o $$`
	ordersTrigger = `; CREATE FUNCTION public.%[1]s() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN new.placed_at := now(); RETURN new; END$$;
		CREATE TRIGGER touch BEFORE UPDATE ON public.%[1]s FOR EACH ROW EXECUTE FUNCTION public.%[1]s()`
)

// sinks lists the loads that copy a backlog into a table.
func sinks() (all []comparison) {
	plain, consumer := peer{name: "`COPY`"}, peer{name: "franz-go"}
	small := orderTopic{records: 500_000, partitions: 6, noteBytes: 20, format: ordersInJSON}
	one, short := small, small
	one.partitions, short.records = 1, 200_000
	upserts, function, avro, events := short, short, short, short
	upserts.keys, function.function, avro.format, events.format = 50_000, true, ordersInAvro, ordersFromDebezium
	triggered := upserts
	triggered.trigger = true
	for _, b := range []struct {
		name string
		orderTopic
		copied, consumed bool // it is compared with that peer
	}{
		{"Append, 150 B, six partitions", small, true, true},
		{"One partition", one, true, true},
		{"Upsert of 50,000 keys", upserts, false, true},
		{"The same with a trigger", triggered, false, true},
		{"A function that inserts", function, true, false},
		{"Avro", avro, true, false},
		{"Debezium's inserts, with schemas, 2.6 kB", events, true, false},
	} {
		c := comparison{name: b.name, load: b.load((*copier).sink), start: withFlags("--kafka-group-initial-delay=0s")}
		if b.copied {
			c.against, c.other = plain, b.load((*copier).copy)
			all = append(all, c)
		}
		if b.consumed {
			c.against, c.other = consumer, b.load((*copier).consume)
			all = append(all, c)
		}
	}
	return all
}

// orderTopic describes a topic of orders, and its table.
type orderTopic struct {
	records, partitions, noteBytes int
	keys                           int // if set, the ids repeat and the rows are upserted
	format                         orderFormat
	function                       bool // the sink calls one
	trigger                        bool // the table has one for updates, so the sink must write every version of a row
}

// copier is a side that writes the whole backlog to an empty table in each round.
type copier struct {
	orderTopic
	lab    *lab
	target target
	write  func(*copier, context.Context) error

	name  string // of the table and the topic
	group string
	conn  *pgx.Conn
	rows  bytes.Buffer // as COPY reads them
	peak  int64        // the sink's RSS
}

func (b orderTopic) load(write func(*copier, context.Context) error) load {
	return func(l *lab, t target) bench.Side {
		return &copier{orderTopic: b, lab: l, target: t, write: write, name: l.name()}
	}
}

func (c *copier) Name() string   { return c.name }
func (*copier) Clients() int     { return 1 }
func (c *copier) peakRSS() int64 { return c.peak }

func (c *copier) Prepare(ctx context.Context) (err error) {
	c.conn, err = pgx.Connect(ctx, c.target.database)
	if err != nil {
		return err
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.target.kafka), kgo.DefaultProduceTopic(c.name))
	if err != nil {
		return err
	}
	defer producer.Close()
	if _, err := kadm.NewClient(producer).CreateTopic(ctx, int32(c.partitions), 1, nil, c.name); err != nil {
		return err
	}
	encode, err := c.format(ctx, c.target, c.name)
	if err != nil {
		return err
	}
	r, produced := rand.NewChaCha8([32]byte{}), kgo.AbortingFirstErrPromise(producer)
	note := make([]byte, c.noteBytes/2)
	for n := range c.records {
		_, _ = r.Read(note)
		o := order{
			ID: int64(n), Customer: uuid.Must(uuid.NewRandomFromReader(r)).String(), Total: json.Number(fmt.Sprintf("%d.%02d", r.Uint64()%1000, n%100)),
			PlacedAt: time.UnixMilli(1767225600000 + int64(n)).UTC().Format(time.RFC3339Nano), Note: fmt.Sprintf("%x", note),
		}
		if c.keys > 0 {
			o.ID = int64(r.Uint64() % uint64(c.keys))
		}
		fmt.Fprintf(&c.rows, "%d\t%s\t%s\t%s\t%s\n", o.ID, o.Customer, o.Total, o.PlacedAt, o.Note)
		value, err := encode(&o)
		if err != nil {
			return err
		}
		producer.Produce(ctx, &kgo.Record{Key: fmt.Append(nil, o.ID), Value: value}, produced.Promise())
	}
	sql := "CREATE TABLE public.%[1]s" + ordersTable
	if c.function {
		sql += ordersFunction
	} else if c.trigger {
		sql += ordersTrigger
	}
	_, err = c.conn.Exec(ctx, fmt.Sprintf(sql, c.name))
	return errors.Join(err, produced.Err())
}

func (c *copier) Round(ctx context.Context, _ bench.Times, m *bench.Meter) error {
	c.group = c.lab.name()
	if _, err := c.conn.Exec(ctx, "TRUNCATE public."+c.name+"; CHECKPOINT"); err != nil {
		return err
	}
	began := time.Now()
	if err := c.write(c, ctx); err != nil {
		return err
	}
	m.Measure(began, time.Now())
	m.Shard(0).Answered(time.Time{}, began, c.records, c.rows.Len())
	var rows int
	if err := c.conn.QueryRow(ctx, "SELECT count(*) FROM public."+c.name).Scan(&rows); err != nil {
		return err
	}
	if c.keys == 0 && rows != c.records || rows < c.keys*95/100 {
		return fmt.Errorf("the table has %d rows for %d records", rows, c.records)
	}
	return nil
}

// sink runs the command from its start until the group has no lag.
func (c *copier) sink(ctx context.Context) error {
	args := []string{"sink", c.name, "--table", "public." + c.name, "--group", c.group, "--url", c.target.http, "--database-url", c.target.database}
	if c.keys > 0 {
		args = append(args, "--upsert")
	} else if c.function {
		args[2] = "--function"
	}
	var log bytes.Buffer
	cmd := exec.CommandContext(ctx, c.lab.queen, args...)
	cmd.Stderr = &log
	p, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return err
	}
	defer p.Terminate(time.Minute)
	for finished := 0; finished < c.records; {
		if !p.Running() {
			return fmt.Errorf("the sink has exited: %s", &log)
		}
		err := c.conn.QueryRow(ctx, "SELECT COALESCE(sum(next_offset), 0)::bigint FROM queen.cursors WHERE group_name = $1", c.group).Scan(&finished)
		if err := errors.Join(err, delay.Sleep(ctx, 10*time.Millisecond)); err != nil {
			return err
		}
	}
	c.peak = max(c.peak, peakRSS(cmd.Process.Pid))
	return nil
}

func (c *copier) copy(ctx context.Context) error {
	_, err := c.conn.PgConn().CopyFrom(ctx, bytes.NewReader(c.rows.Bytes()), "COPY public."+c.name+" FROM STDIN")
	return err
}

// consume is a consumer as one writes it by hand. It inserts up to 10,000 records with one statement, and then commits their offsets.
func (c *copier) consume(ctx context.Context) error {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(c.target.kafka), kgo.ConsumeTopics(c.name), kgo.ConsumerGroup(c.group), kgo.DisableAutoCommit())
	if err != nil {
		return err
	}
	defer consumer.Close()
	sql := "INSERT INTO public." + c.name + " SELECT unnest($1::bigint[]), unnest($2::text[])::uuid, unnest($3::text[])::numeric, unnest($4::text[])::timestamptz, unnest($5::text[])"
	if c.keys > 0 {
		sql += " ON CONFLICT (id) DO UPDATE SET (customer, total, placed_at, note) = (EXCLUDED.customer, EXCLUDED.total, EXCLUDED.placed_at, EXCLUDED.note)"
	}
	for left := c.records; left > 0; {
		fetches := consumer.PollRecords(ctx, 10_000)
		if err := fetches.Err(); err != nil {
			return err
		}
		last := map[int64]int{} // one statement cannot change a row twice
		var orders []order
		for r := range fetches.RecordsAll() {
			var o order
			if err := json.Unmarshal(r.Value, &o); err != nil {
				return err
			}
			if at, repeated := last[o.ID]; repeated {
				orders[at] = o
				continue
			}
			if c.keys > 0 {
				last[o.ID] = len(orders)
			}
			orders = append(orders, o)
		}
		ids, texts := make([]int64, 0, len(orders)), [4][]string{}
		for _, o := range orders {
			ids = append(ids, o.ID)
			for i, text := range [...]string{o.Customer, string(o.Total), o.PlacedAt, o.Note} {
				texts[i] = append(texts[i], text)
			}
		}
		if _, err := c.conn.Exec(ctx, sql, ids, texts[0], texts[1], texts[2], texts[3]); err != nil {
			return err
		}
		if err := consumer.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
		left -= fetches.NumRecords()
	}
	return nil
}

func (*copier) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported // each round checks itself
}

func (c *copier) Close(ctx context.Context) error {
	if c.conn == nil {
		return nil
	}
	return c.conn.Close(ctx)
}
