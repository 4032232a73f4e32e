//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// Each update of an account publishes its new version, without an id, so that deduplication
// cannot hide a repeat. An account's messages must therefore count up to its stored version.
const (
	outboxAccounts    = 12
	outboxApplication = `
		CREATE TABLE public.accounts (id integer PRIMARY KEY, version integer);
		CREATE FUNCTION public.publish() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			PERFORM queen.push('outbox-' || mod(NEW.id, 2), to_json(NEW.version), partition_name => 'p' || mod(NEW.id, 3), key => NEW.id::text);
			RETURN NULL;
		END $$;
		CREATE TRIGGER publish AFTER INSERT OR UPDATE ON accounts FOR EACH ROW EXECUTE FUNCTION publish();
		INSERT INTO accounts SELECT generate_series(0, %d - 1), 1`
)

func startOutbox(s *scenario) workload {
	s.must(s.exec(fmt.Sprintf(outboxApplication, outboxAccounts)))
	for range 4 {
		s.write(100*time.Millisecond, func(r *rand.Rand) error {
			updateAccounts(s.input, s.site, r)
			return nil
		})
	}
	return workload{progress: s.written("outbox-_"), check: func() (string, error) {
		n, err := s.compareAccounts()
		return fmt.Sprint(n, " messages"), err
	}}
}

// updateAccounts runs transactions until the connection fails. Some are slow, roll back in
// whole or in part, or commit asynchronously. The table records which ones committed.
func updateAccounts(ctx context.Context, site *Site, r *rand.Rand) {
	conn, err := site.connect(ctx)
	if err != nil {
		return
	}
	defer conn.Close(ctx)
	oneOf := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	for err == nil && wait(ctx, r, 150*time.Millisecond) {
		update := fmt.Sprintf("UPDATE accounts SET version = version + 1 WHERE id = %d;", r.IntN(outboxAccounts))
		_, err = conn.Exec(ctx, "BEGIN;"+oneOf("", "SET LOCAL synchronous_commit = off;")+update+
			"SAVEPOINT s;"+update+oneOf("", "ROLLBACK TO s;")+oneOf("", "", "SELECT pg_sleep(random() / 10);")+
			update+oneOf("COMMIT", "COMMIT", "ROLLBACK"))
	}
}

// compareAccounts waits for an empty outbox, and compares the topics with the table.
func (s *scenario) compareAccounts() (messages int, err error) {
	ctx := s.ctx
	conn, err := s.site.connect(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close(ctx)
	// The lock waits for transactions whose client has disconnected, and blocks later ones.
	if _, err := conn.Exec(ctx, `BEGIN; LOCK accounts`); err != nil {
		return 0, err
	}
	var want []int
	if err := s.eventually(func() error {
		return conn.QueryRow(ctx, `SELECT ARRAY(SELECT version FROM accounts ORDER BY id) WHERE NOT EXISTS (TABLE queen.outbox_backlog)`).Scan(&want)
	}); err != nil {
		return 0, fmt.Errorf("wait for an empty outbox: %w", err)
	}
	records, err := s.readTopics("outbox-0", "outbox-1")
	if err != nil {
		return 0, err
	}
	got := make([]int, outboxAccounts)
	for _, r := range records {
		var account, version int
		if _, err := fmt.Sscan(string(r.Key)+" "+string(r.Value), &account, &version); err != nil {
			return 0, err
		}
		if version != got[account]+1 {
			return 0, fmt.Errorf("account %d: version %d follows %d", account, version, got[account])
		}
		got[account] = version
	}
	if !slices.Equal(got, want) {
		return 0, fmt.Errorf("the topics end at versions %v, and the table has %v", got, want)
	}
	return len(records), nil
}
