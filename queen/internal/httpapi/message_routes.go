package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// foundMessage is the message that a path names by partition id and transaction id.
type foundMessage struct {
	queentype.StoredMessage
	letters queentype.DeadQuery // selects its dead letters
	inLog   bool                // otherwise only dead letters hold it
}

// findMessage authorizes an action on the queue of the message in the path, and looks it up.
func (x *exchange) findMessage(ctx context.Context, a admin.Action) (foundMessage, error) {
	partition, err := strconv.ParseInt(x.names.partition, 10, 64)
	if err != nil {
		partition = -1 // matches nothing
	}
	if err := x.guard().requirePartition(ctx, a, partition, ""); err != nil {
		return foundMessage{}, err
	}
	id := []byte(x.names.message)
	queue, m, dead, err := x.s.engine.FindMessage(ctx, partition, id)
	if errors.Is(err, queentype.ErrUnresolvable) && a != admin.ReadQueue {
		err = cmp.Or(x.s.engine.AwaitStandby(ctx), err) // an earlier attempt may have removed the dead letter
	}
	return foundMessage{m, queentype.DeadQuery{Queue: queue, Filter: queentype.Filter{Partition: m.Partition}, TransactionID: id}, dead == nil}, err
}

// notFound is the error for a message that is not in the log, nor in a dead letter of the client's groups.
func (m *foundMessage) notFound() error {
	return fmt.Errorf("%w: no message %q in partition %d; it may have aged out", queentype.ErrUnresolvable, m.letters.TransactionID, m.PartitionID)
}

// jobCommand returns a command for the message as a job.
func (m *foundMessage) jobCommand(verb string) string {
	return queentype.Command("job "+verb, []string{m.letters.Queue, string(m.letters.TransactionID)}, queentype.Flag("partition", m.Partition)) +
		" (with --group, unless it is for the default group)"
}

// noLetter explains why the client could not change a dead letter of a message. advice is for a
// message that has none.
func (x *exchange) noLetter(ctx context.Context, m *foundMessage, advice string) error {
	letters, _, err := x.s.engine.DeadLetters(ctx, m.letters)
	for _, l := range letters {
		err = cmp.Or(err, access.Redact(x.caller.Require(admin.UseGroup, l.Queue, l.Group), "the group of this dead letter"))
	}
	err = cmp.Or(err, x.s.engine.AwaitStandby(ctx))
	switch {
	case err != nil:
		return err
	case m.inLog:
		return &problem{status: http.StatusConflict, word: "not_a_dead_letter", text: advice}
	}
	return m.notFound()
}

// getMessage serves GET /api/v1/messages/{partition}/{message}. It finds a message for as long as
// its id is stored. If only a dead letter holds it, the response includes the failure details.
func (s *Server) getMessage(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	m, err := x.findMessage(ctx, admin.ReadQueue)
	if err != nil {
		return response{}, err
	}
	if !m.inLog {
		m.letters.Limit, m.letters.SkipCount = 1, true
		letters, _, err := x.caller.DeadLetters(ctx, m.letters)
		if err != nil || len(letters) == 0 {
			return response{}, cmp.Or(err, m.notFound())
		}
		return ok(s.appendLetter(nil, &letters[0])), nil
	}
	location := appendString([]byte(`,"partition":`), m.Partition)
	location = appendPartitionID(append(location, `,"partitionId":`...), m.PartitionID)
	return ok(s.appendMessage(nil, m.letters.Queue, location, &m.StoredMessage)), nil
}

// deleteMessage serves DELETE /api/v1/messages/{partition}/{message}. It deletes the message's dead
// letters. A single message cannot be deleted from the log.
func (s *Server) deleteMessage(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	m, err := x.findMessage(ctx, admin.DeleteQueue)
	if err != nil {
		return response{}, err
	}
	n, err := x.caller.PurgeDeadLetters(ctx, m.letters)
	if err == nil && n == 0 {
		err = x.noLetter(ctx, &m, "only dead letters can be deleted individually; to make a group skip this message, run: "+m.jobCommand("cancel"))
	}
	return okJSON(api.DeadLettersDeleted{Success: true, Deleted: n}), err
}

// retryMessage serves POST /api/v1/messages/{partition}/{message}/retry. It replays the
// message's dead letters.
func (s *Server) retryMessage(x *exchange) (response, error) {
	if err := x.readFields(fieldReaders{"toGroup": boolInto(new(bool))}); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	m, err := x.findMessage(ctx, admin.ReplayDeadLetters)
	if err != nil {
		return response{}, err
	}
	got, err := x.caller.ReplayDeadLetterPage(ctx, m.letters, "")
	got.Next = "" // this route takes no cursor
	if err == nil && len(got.Results) == 0 {
		err = x.noLetter(ctx, &m, "the message is not a dead letter; to end its retry delay, run: "+m.jobCommand("retry"))
	}
	return okJSON(apiReplay(got)), err
}
