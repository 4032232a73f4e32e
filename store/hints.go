package store

import (
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// hintQueuesMax keeps a notification below PostgreSQL's limit of 8,000 bytes.
const hintQueuesMax = 300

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
	_, err := query[struct{}](ctx, db, hintSendSQL, namedArgs{{"channel", db.hintChannel()}, {"payload", string(payload)}})
	return err
}

// ListenForHints calls hint for each SendHint of another sender, with its queues, or with none if there
// were too many. It holds a connection until ctx ends, wanted reports false, the connection fails or the pool
// cannot spare it. A hint may be lost.
func (db *DB) ListenForHints(ctx context.Context, self string, wanted func() bool, hint func(queues []int64)) error {
	return db.listen(ctx, "listen to other brokers", "LISTEN "+db.hintChannel(), wanted, func(l *listener) error {
		return l.receive(ctx, listenCheck, func(n *pgconn.Notification) bool {
			readHint(n.Payload, self, hint)
			return true
		})
	})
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
