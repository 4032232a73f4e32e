package kafkawire

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

func TestEveryEngineErrorHasACode(t *testing.T) {
	t.Parallel()
	rows := make(map[error]int)
	for _, row := range errorTable {
		rows[row.err]++
	}
	for _, err := range queentype.Errors {
		if rows[err] != 1 {
			t.Errorf("%v has %d rows in errorTable, want 1", err, rows[err])
		}
		delete(rows, err)
	}
	for err := range rows {
		t.Errorf("errorTable has a row for %v, which is not one of queen.Errors", err)
	}
}

// Clients retry only retriable codes. Transient failures and unknown outcomes need one.
func TestTransientErrorsAreRetriable(t *testing.T) {
	t.Parallel()
	for _, err := range []error{
		queentype.ErrOutcomeUnknown, queentype.ErrUnavailable, queentype.ErrStorageFull, queentype.ErrTimedOut,
		queentype.ErrOverloaded, queentype.ErrClosing, errors.New("an unmapped error"),
	} {
		wrapped := fmt.Errorf("append segment: %w", err)
		for _, code := range []int16{codeOf(wrapped), coordinatorCode(wrapped), produceCode(wrapped), metadataCode(wrapped)} {
			if !kerr.IsRetriable(kerr.ErrorForCode(code)) {
				t.Errorf("%v maps to %v, which clients do not retry", err, kerr.ErrorForCode(code))
			}
		}
	}
}

func TestProduceNeverReturnsUnknownServerError(t *testing.T) {
	t.Parallel()
	for _, err := range append([]error{errors.New("an unmapped error")}, queentype.Errors...) {
		if code := produceCode(err); code == errcode.UnknownServerError || code == errcode.None {
			t.Errorf("%v maps to %d", err, code)
		}
	}
}

func TestOldProducersRetryWhenStorageIsFull(t *testing.T) {
	if code := produceCode(queentype.ErrStorageFull); code != errcode.NotEnoughReplicas {
		t.Errorf("got code %d, want NOT_ENOUGH_REPLICAS", code)
	}
}

func TestErrorsHaveKafkasCodes(t *testing.T) {
	t.Parallel()
	f := func(err error, code int16) {
		t.Helper()
		if got := codeOf(err); got != code {
			t.Errorf("codeOf(%v) = %d, want %d", err, got, code)
		}
	}
	f(nil, 0)
	f(queentype.ErrUnknownQueue, 3)
	f(queentype.ErrUnknownQueueID, 100)
	f(queentype.ErrOutcomeUnknown, 7)
	f(queentype.ErrUnavailable, 6)
	f(queentype.ErrStorageFull, 56)
	f(queentype.ErrCorruptBatch, 2)
	f(queentype.ErrInvalidRecord, 87)
	f(queentype.ErrTooLarge, 10)
	f(queentype.ErrProducerFenced, 47)
	f(queentype.ErrOutOfOrderSequence, 45)
	f(queentype.ErrDuplicateSequence, 46)
}

// Client errors are not logged, and unexpected errors are logged at a limited rate.
func TestRejectedRequestsDoNotFloodTheLog(t *testing.T) {
	t.Parallel()
	d := open(t)
	d.fake.topic("t", 1)
	c := d.dial()
	ask[*kmsg.ProduceResponse](c, produceRequest(9, 7, "t", batch(nil, record{value: "x"})))
	create := at(kmsg.NewPtrCreateTopicsRequest(), 5)
	create.Topics = append(create.Topics, newTopic("new", 1, 0))
	ask[*kmsg.CreateTopicsResponse](c, create)
	d.fake.setFail(errors.New("an unmapped error"))
	for range 50 {
		ask[*kmsg.ProduceResponse](c, produceRequest(9, -1, "t", batch(nil, record{value: "x"})))
	}
	var warnings []string
	for line := range strings.Lines(d.wholeLog()) {
		if strings.Contains(line, "level=WARN") {
			warnings = append(warnings, line)
		}
	}
	if len(warnings) != 10 || strings.Contains(strings.Join(warnings, ""), "must be") {
		t.Errorf("%d warnings, want 10 about the unmapped error:\n%s", len(warnings), warnings)
	}
}

// An error message that quotes the longest protocol string must still fit in one.
func TestLongErrorMessageIsTruncated(t *testing.T) {
	t.Parallel()
	d := open(t)
	create := at(kmsg.NewPtrCreateTopicsRequest(), 4)
	create.Topics = append(create.Topics, newTopic("t", 1, 1, "retention.ms", strings.Repeat("é", 16_000)))
	got := ask[*kmsg.CreateTopicsResponse](d.dial(), create).Topics[0]
	if text := text(got.ErrorMessage); got.ErrorCode != 40 || len(text) < 100 || len(text) > 2*messageBytesMax || !utf8.ValidString(text) {
		t.Errorf("code %d, %d bytes of text: %.100q", got.ErrorCode, len(text), text)
	}
}

func TestGroupKindConflictIsLogged(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := &conn{srv: &Server{clientWarnings: newLogSampler(10, time.Hour)}, log: slog.New(slog.NewTextHandler(&out, nil))}
	r := &request{api: &api{name: "OffsetCommit"}}
	for _, err := range []error{nil, queentype.ErrTimedOut, errWrongGroupType("billing", "share")} {
		_ = c.logUnexpected(r, err)
	}
	if got := out.String(); strings.Count(got, "WARN") != 1 || !strings.Contains(got, "billing") {
		t.Errorf("logged %q, want one warning that names the group", got)
	}
}
