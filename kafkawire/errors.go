package kafkawire

import (
	"context"
	"errors"
	"strings"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// errorRow maps an error to a Kafka error code.
type errorRow struct {
	err  error
	code int16
	// coordinator is the code in group coordinator responses, if it differs.
	coordinator int16
}

// errorTable maps the engine's errors to Kafka error codes. Every error that is worth
// retrying has a retriable code. In particular an unknown outcome is a timeout, never
// UNKNOWN_SERVER_ERROR, which clients treat as final.
var errorTable = []errorRow{
	{err: queentype.ErrUnavailable, code: errcode.NotLeaderOrFollower, coordinator: errcode.CoordinatorNotAvailable},
	{err: queentype.ErrClosing, code: errcode.NotLeaderOrFollower, coordinator: errcode.NotCoordinator},
	{err: queentype.ErrOutcomeUnknown, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorNotAvailable},
	{err: queentype.ErrTimedOut, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorNotAvailable},
	{err: queentype.ErrOverloaded, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorLoading},
	{err: queentype.ErrStorageFull, code: errcode.KafkaStorage, coordinator: errcode.CoordinatorNotAvailable},

	{err: queentype.ErrUnknownPartition, code: errcode.UnknownTopicOrPartition},
	{err: queentype.ErrUnknownQueue, code: errcode.UnknownTopicOrPartition},
	{err: queentype.ErrUnknownQueueID, code: errcode.UnknownTopicID},
	{err: queentype.ErrQueueExists, code: errcode.TopicAlreadyExists},
	{err: queentype.ErrInvalidName, code: errcode.InvalidTopic},
	{err: queentype.ErrInvalidPartitions, code: errcode.InvalidPartitions},
	{err: queentype.ErrInvalidConfig, code: errcode.InvalidConfig},
	{err: queentype.ErrPolicy, code: errcode.PolicyViolation},
	{err: queentype.ErrInvalidRequest, code: errcode.InvalidRequest},

	// A transactional batch without an id also matches ErrInvalidRecord. Kafka returns this code.
	{err: queentype.ErrTransactional, code: errcode.TransactionalIDAuth},
	{err: queentype.ErrCorruptBatch, code: errcode.CorruptMessage},
	{err: queentype.ErrInvalidRecord, code: errcode.InvalidRecord},
	{err: queentype.ErrInvalidTimestamp, code: errcode.InvalidTimestamp},
	{err: queentype.ErrTooLarge, code: errcode.MessageTooLarge},
	{err: queentype.ErrUnsupportedCompression, code: errcode.UnsupportedCompression},

	{err: queentype.ErrOutOfOrderSequence, code: errcode.OutOfOrderSequence},
	{err: queentype.ErrDuplicateSequence, code: errcode.DuplicateSequence},
	{err: queentype.ErrProducerFenced, code: errcode.InvalidProducerEpoch},
	{err: queentype.ErrUnknownProducer, code: errcode.UnknownProducerID},

	{err: queentype.ErrOffsetOutOfRange, code: errcode.OffsetOutOfRange},
	{err: queentype.ErrFencedEpoch, code: errcode.FencedLeaderEpoch},
	{err: queentype.ErrUnknownEpoch, code: errcode.UnknownLeaderEpoch},

	{err: queentype.ErrInvalidGroup, code: errcode.InvalidGroupID},
	{err: queentype.ErrNotCoordinator, code: errcode.NotCoordinator},
	{err: queentype.ErrUnknownGroup, code: errcode.GroupIDNotFound},
	{err: queentype.ErrGroupNotEmpty, code: errcode.NonEmptyGroup},
	{err: queentype.ErrMetadataTooLarge, code: errcode.OffsetMetadataTooLarge},
	// Only HTTP requests can cause these errors.
	{err: queentype.ErrLeaseLost, code: errcode.UnknownServerError},
	{err: queentype.ErrUnresolvable, code: errcode.UnknownServerError},
}

// txnErrors maps queentype.TxnErrors to Kafka error codes.
var txnErrors = []errorRow{
	{err: queentype.ErrUnknownTransactionalID, code: errcode.InvalidProducerIDMapping},
	{err: queentype.ErrProducerIDMapping, code: errcode.InvalidProducerIDMapping},
	{err: queentype.ErrInvalidTxnState, code: errcode.InvalidTxnState},
	{err: queentype.ErrInvalidTxnTimeout, code: errcode.InvalidTxnTimeout},
	{err: queentype.ErrTxnChanged, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorLoading},
	{err: queentype.ErrNotAttempted, code: errcode.OperationNotAttempted},
	{err: queentype.ErrUnstableOffset, code: errcode.UnstableOffsetCommit},
}

// dedupErrors refines an error of errorTable.
var dedupErrors = []errorRow{
	// Producers retry this code without a search for another leader, and know that nothing was stored.
	{err: queentype.ErrIDHeld, code: errcode.NotEnoughReplicas},
}

// shareErrors maps the errors of share groups. Some of them wrap an error of errorTable.
var shareErrors = []errorRow{
	{err: queentype.ErrGroupType, code: errcode.GroupIDNotFound},
	{err: queentype.ErrRecordState, code: errcode.InvalidRecordState},
	{err: sharesession.ErrNotFound, code: errcode.ShareSessionNotFound},
	{err: sharesession.ErrEpoch, code: errcode.InvalidShareSessionEpoch},
	{err: sharesession.ErrLimit, code: errcode.ShareSessionLimitReached},
}

// Errors about Kafka concepts that the engine does not have.
var (
	errInvalidAcks       = errors.New("acks must be -1, 0 or 1")
	errReplicationFactor = errors.New("invalid replication factor")
	errAssignment        = errors.New("invalid replica assignment")
	errNoElection        = errors.New("leader election not needed for topic partition")
	errNoReassignment    = errors.New("no reassignment is in progress")
)

// protocolErrors maps those errors to Kafka error codes.
var protocolErrors = []errorRow{
	{err: errInvalidAcks, code: errcode.InvalidRequiredAcks},
	{err: errReplicationFactor, code: errcode.InvalidReplicationFactor},
	{err: errAssignment, code: errcode.InvalidReplicaAssignment},
	{err: errNoElection, code: errcode.ElectionNotNeeded},
	{err: errNoReassignment, code: errcode.NoReassignmentInProgress},

	{err: errTopicDenied, code: errcode.TopicAuth},
	{err: errGroupDenied, code: errcode.GroupAuth},
	{err: errClusterDenied, code: errcode.ClusterAuth},
	{err: errTransactionalIDDenied, code: errcode.TransactionalIDAuth},
	{err: errTokenOwnerDenied, code: errcode.TokenAuth},
	{err: errSCRAMMechanism, code: errcode.UnsupportedSASLMechanism},
	{err: errDuplicateCredential, code: errcode.DuplicateResource},
	{err: access.ErrNotFound, code: errcode.ResourceNotFound},
	{err: access.ErrBadCredential, code: errcode.UnacceptableCredential},
	{err: access.ErrUnsafeChange, code: errcode.PolicyViolation},
	// The connection is about to close, and the client may have newer credentials.
	{err: access.ErrRevoked, code: errcode.RequestTimedOut, coordinator: errcode.NotCoordinator},
}

// rowOf returns the row that matches err, or nil.
func rowOf(err error) *errorRow {
	for _, table := range [][]errorRow{shareErrors, dedupErrors, errorTable, txnErrors, protocolErrors} {
		for i := range table {
			if errors.Is(err, table[i].err) {
				return &table[i]
			}
		}
	}
	return nil
}

// codeOf returns the Kafka error code for err. An unmapped error becomes a timeout, so
// that the client retries.
func codeOf(err error) int16 {
	if err == nil {
		return errcode.None
	}
	if row := rowOf(err); row != nil {
		return row.code
	}
	return errcode.RequestTimedOut
}

// adminCode is codeOf for requests that do not address a partition leader.
func adminCode(err error) int16 {
	if code := codeOf(err); code != errcode.NotLeaderOrFollower {
		return code
	}
	return errcode.RequestTimedOut
}

// fetchCode is codeOf for a partition of a Fetch response. Kafka never returns REQUEST_TIMED_OUT
// there, so Java throws it from poll as an IllegalStateException.
func fetchCode(err error) int16 {
	if code := codeOf(err); code != errcode.RequestTimedOut {
		return code
	}
	return errcode.NotLeaderOrFollower
}

// coordinatorCode is codeOf for group coordinator responses. It never returns REQUEST_TIMED_OUT,
// which is fatal in a heartbeat of the Java client.
func coordinatorCode(err error) int16 {
	if err == nil {
		return errcode.None
	}
	switch row := rowOf(err); {
	case row == nil:
		return errcode.CoordinatorNotAvailable
	case row.coordinator != errcode.None:
		return row.coordinator
	default:
		return row.code
	}
}

// logUnexpected logs err, at a limited rate, if it has no Kafka error code, or if the code
// hides the cause from the client. It returns err.
func (c *conn) logUnexpected(r *request, err error) error {
	if errors.Is(err, queentype.ErrGroupType) { // clients report "the group id does not exist", or nothing
		c.srv.clientWarnings.log(c.log, "refused a request for a group of another kind", "request", r.api.name, "err", err)
	}
	if err != nil && rowOf(err) == nil && !errors.Is(err, context.Canceled) && !errors.Is(err, context.DeadlineExceeded) {
		c.srv.unexpected.log(c.log, "unexpected error", "request", r.api.name, "err", err)
	}
	return err
}

// messageBytesMax limits an error message. A message may quote client input, and older
// protocol versions limit strings to 32,767 bytes.
const messageBytesMax = 1 << 10

// message returns the error message for a response, or nil if err is nil.
func message(err error) *string {
	if err == nil {
		return nil
	}
	s := err.Error()
	if len(s) > messageBytesMax {
		s = strings.ToValidUTF8(s[:messageBytesMax], "") + "…"
	}
	return &s
}

// partitionMessagesBytesMax limits the messages of the partitions in one response. Each can quote
// the topic's name again.
const partitionMessagesBytesMax = 1 << 20

// partitionMessage is message for one of many partitions. Above the limit, they get only their code.
func (r *request) partitionMessage(err error) *string {
	if r.messageBytes > partitionMessagesBytesMax {
		return nil
	}
	m := message(err)
	r.messageBytes += len(text(m))
	return m
}
