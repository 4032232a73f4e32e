package store

import (
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// hintQueuesMax keeps a notification below PostgreSQL's limit of 8,000 bytes.
	hintQueuesMax = 300
	// listenConnsMin is the smallest pool that can spare a connection for listening.
	listenConnsMin = 8
	listenCheck    = time.Second // interval at which the listener asks whether to go on
	listenPing     = 10          // checks between pings, which find a dead connection
)

// hintChannel returns the channel of this installation. Others may share the database.
func (db *DB) hintChannel() string {
	return fmt.Sprintf("queen_written_%08x", crc32.ChecksumIEEE([]byte(db.cfg.Schema)))
}

// SendHint tells the other brokers that queues were written. It has a commit of its own, because
// PostgreSQL serializes the commits that notify. sender must have no spaces.
func (db *DB) SendHint(ctx context.Context, sender string, queues []int64) error {
	payload := []byte(sender)
	if len(queues) <= hintQueuesMax {
		for _, id := range queues {
			payload = strconv.AppendInt(append(payload, ' '), id, 10)
		}
	}
	_, err := Query[struct{}](ctx, db, hintSendSQL, Args{{"channel", db.hintChannel()}, {"payload", string(payload)}})
	return err
}

// ListenForHints calls hint for each SendHint of another sender, with its queues, or with none if there
// were too many. It holds a connection until ctx ends, wanted reports false, the connection fails or the pool
// cannot spare it. A hint may be lost.
func (db *DB) ListenForHints(ctx context.Context, self string, wanted func() bool, hint func(queues []int64)) error {
	const verb = "listen to other brokers"
	proceed := func() bool { return ctx.Err() == nil && db.pool.Stats().Limit >= listenConnsMin && wanted() }
	if !proceed() {
		return nil
	}
	held, err := db.listen.Acquire(ctx)
	if err != nil {
		return db.acquireError(verb, err)
	}
	defer held.Discard()
	conn := held.Conn()
	exec := func(sql string) error {
		ctx, cancel := db.withResponseTimeout(ctx)
		defer cancel()
		return conn.PgConn().Exec(ctx, sql).Close()
	}
	err = exec("LISTEN " + db.hintChannel())
	for check := 1; err == nil && proceed() && db.usable(conn); check++ {
		wait, cancel := context.WithTimeout(ctx, listenCheck)
		for err == nil {
			var n *pgconn.Notification
			n, err = conn.WaitForNotification(wait)
			if n != nil {
				readHint(n.Payload, self, hint)
			}
		}
		if wait.Err() != nil && !conn.IsClosed() {
			err = nil
		}
		cancel()
		if err == nil && check%listenPing == 0 {
			err = exec(";")
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	return nil
}

// readHint passes a payload on unless it is from self. Any role may notify, so it ignores what it cannot read.
func readHint(payload, self string, hint func(queues []int64)) {
	fields := strings.Fields(payload)
	if len(fields) == 0 || fields[0] == self {
		return
	}
	var queues []int64
	for _, field := range fields[1:] {
		id, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return
		}
		queues = append(queues, id)
	}
	hint(queues)
}
