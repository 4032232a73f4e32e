package kafkawire

import (
	"context"
	"errors"
	"strings"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/sharesession"
	"queenmq/queen"
	"queenmq/queen/access"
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
	{err: queen.ErrUnavailable, code: errcode.NotLeaderOrFollower, coordinator: errcode.CoordinatorNotAvailable},
	{err: queen.ErrClosing, code: errcode.NotLeaderOrFollower, coordinator: errcode.NotCoordinator},
	{err: queen.ErrOutcomeUnknown, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorNotAvailable},
	{err: queen.ErrTimedOut, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorNotAvailable},
	{err: queen.ErrOverloaded, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorLoading},
	{err: queen.ErrStorageFull, code: errcode.KafkaStorage, coordinator: errcode.CoordinatorNotAvailable},

	{err: queen.ErrUnknownPartition, code: errcode.UnknownTopicOrPartition},
	{err: queen.ErrUnknownQueue, code: errcode.UnknownTopicOrPartition},
	{err: queen.ErrUnknownQueueID, code: errcode.UnknownTopicID},
	{err: queen.ErrQueueExists, code: errcode.TopicAlreadyExists},
	{err: queen.ErrInvalidName, code: errcode.InvalidTopic},
	{err: queen.ErrInvalidPartitions, code: errcode.InvalidPartitions},
	{err: queen.ErrInvalidConfig, code: errcode.InvalidConfig},
	{err: queen.ErrPolicy, code: errcode.PolicyViolation},
	{err: queen.ErrInvalidRequest, code: errcode.InvalidRequest},

	// A transactional batch without an id also matches ErrInvalidRecord. Kafka returns this code.
	{err: queen.ErrTransactional, code: errcode.TransactionalIDAuth},
	{err: queen.ErrCorruptBatch, code: errcode.CorruptMessage},
	{err: queen.ErrInvalidRecord, code: errcode.InvalidRecord},
	{err: queen.ErrInvalidTimestamp, code: errcode.InvalidTimestamp},
	{err: queen.ErrTooLarge, code: errcode.MessageTooLarge},
	{err: queen.ErrUnsupportedCompression, code: errcode.UnsupportedCompression},

	{err: queen.ErrOutOfOrderSequence, code: errcode.OutOfOrderSequence},
	{err: queen.ErrDuplicateSequence, code: errcode.DuplicateSequence},
	{err: queen.ErrProducerFenced, code: errcode.InvalidProducerEpoch},
	{err: queen.ErrUnknownProducer, code: errcode.UnknownProducerID},

	{err: queen.ErrOffsetOutOfRange, code: errcode.OffsetOutOfRange},
	{err: queen.ErrFencedEpoch, code: errcode.FencedLeaderEpoch},
	{err: queen.ErrUnknownEpoch, code: errcode.UnknownLeaderEpoch},

	{err: queen.ErrInvalidGroup, code: errcode.InvalidGroupID},
	{err: queen.ErrNotCoordinator, code: errcode.NotCoordinator},
	{err: queen.ErrUnknownGroup, code: errcode.GroupIDNotFound},
	{err: queen.ErrGroupNotEmpty, code: errcode.NonEmptyGroup},
	{err: queen.ErrMetadataTooLarge, code: errcode.OffsetMetadataTooLarge},
	// Only HTTP requests can cause these errors.
	{err: queen.ErrLeaseLost, code: errcode.UnknownServerError},
	{err: queen.ErrUnresolvable, code: errcode.UnknownServerError},
}

// txnErrors maps queen.TxnErrors to Kafka error codes.
var txnErrors = []errorRow{
	{err: queen.ErrUnknownTransactionalID, code: errcode.InvalidProducerIDMapping},
	{err: queen.ErrProducerIDMapping, code: errcode.InvalidProducerIDMapping},
	{err: queen.ErrInvalidTxnState, code: errcode.InvalidTxnState},
	{err: queen.ErrInvalidTxnTimeout, code: errcode.InvalidTxnTimeout},
	{err: queen.ErrTxnChanged, code: errcode.RequestTimedOut, coordinator: errcode.CoordinatorLoading},
	{err: queen.ErrNotAttempted, code: errcode.OperationNotAttempted},
	{err: queen.ErrUnstableOffset, code: errcode.UnstableOffsetCommit},
}

// dedupErrors refines an error of errorTable.
var dedupErrors = []errorRow{
	// Producers retry this code without a search for another leader, and know that nothing was stored.
	{err: queen.ErrIDHeld, code: errcode.NotEnoughReplicas},
}

// shareErrors maps the errors of share groups. Some of them wrap an error of errorTable.
var shareErrors = []errorRow{
	{err: queen.ErrGroupType, code: errcode.GroupIDNotFound},
	{err: queen.ErrRecordState, code: errcode.InvalidRecordState},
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
	if errors.Is(err, queen.ErrGroupType) { // clients report "the group id does not exist", or nothing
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
