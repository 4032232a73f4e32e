package forward

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"reflect"
	"testing"
	"time"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/queentype"
)

// fill sets every exported field, so that the tests also cover those that are added later. With n = 0, byte slices
// are empty and pointers lead to zero, but neither is nil.
func fill(v reflect.Value, n int) {
	switch {
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.UnixMilli(1234).UTC()))
	case v.Type() == reflect.TypeFor[error]():
		v.Set(reflect.ValueOf(errorOf(queentype.ErrJobCanceled)))
	case v.Type() == reflect.TypeFor[[]byte]():
		v.SetBytes(make([]byte, n))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i), n)
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), n)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), n)
	case v.Kind() == reflect.Map:
		v.Set(reflect.ValueOf(map[int64][]int64{1: {2}}))
	case v.Kind() == reflect.Array:
		v.Index(0).SetUint(uint64(n))
	case v.Type() == reflect.TypeOf(ackedDead):
		v.Set(reflect.ValueOf(ackedDead))
	case v.Kind() == reflect.String:
		v.SetString("\xff"[:n])
	case v.Kind() == reflect.Bool:
		v.SetBool(n > 0)
	default:
		v.SetInt(int64(n))
	}
}

func filled[T any](n int) (v T) {
	fill(reflect.ValueOf(&v).Elem(), n)
	return v
}

func travel[T request | reply](t *testing.T, v T) (got T) {
	t.Helper()
	if err := decoder.Unmarshal(encode(v), &got); err != nil {
		t.Fatal(err)
	}
	return got
}

func wantSame(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestRequestsArriveUnchanged(t *testing.T) {
	for _, req := range []request{filled[request](0), filled[request](1), {Push: []queentype.Message{{}}, Pop: &queentype.PopRequest{}}} {
		if req.Pop.Acks != nil {
			req.Pop.Acks.Results = nil // they are in the reply
		}
		wantSame(t, travel(t, req), req)
	}
}

func TestResultsArriveUnchanged(t *testing.T) {
	for n := range 2 {
		tx, batch, ack := filled[queentype.Transacted](n), filled[queentype.Popped](n), filled[queentype.Acked](n)
		ack.Held = !ack.Dead
		batch.Messages[0].LastAttempt = false // the client's broker sets it
		batch.Messages[0].Timestamp, batch.Messages[0].CreatedAt = time.UnixMilli(math.MaxInt64), time.UnixMicro(7)
		sent := replyWith([]queentype.Popped{batch})
		sent.Transacted, sent.Acked = transactedOf(&tx), []acked{ackedOf(&ack)}
		got := travel(t, sent)
		wantSame(t, got.Transacted.value(), tx)
		wantSame(t, got.batches()[0], batch)
		wantSame(t, got.Acked[0].value(), ack)
	}
}

func TestAnErrorKeepsItsTextAndItsKinds(t *testing.T) {
	for _, kind := range append([]error{errors.New("unexpected")}, sentinels...) {
		sent := fmt.Errorf("push: %w", kind)
		got := travel(t, reply{Err: errorOf(sent)}).Err.value()
		wantSame(t, got.Error(), sent.Error())
		for _, other := range append([]error{errors.ErrUnsupported}, sentinels...) {
			if errors.Is(got, other) != errors.Is(sent, other) {
				t.Errorf("%q is %q at only one broker", sent, other)
			}
		}
	}
}

func TestARequestWithAnUnknownFieldIsRefused(t *testing.T) {
	newer := must(encoder.Marshal(map[string]any{"Pop": map[string]any{"Queue": "q", "Later": true}}))
	if err := decoder.Unmarshal(newer, &request{}); err == nil {
		t.Error("the field was ignored")
	}
}

func TestEachResultOfAnAckArrivesUnchanged(t *testing.T) {
	for _, ack := range []queentype.Acked{{}, {Dead: true}, {Held: true}} {
		for _, ack.NoReceipt = range []bool{false, true} {
			wantSame(t, travel(t, reply{Acked: []acked{ackedOf(&ack)}}).Acked[0].value(), ack)
		}
	}
}

func TestRepliesHaveTheFormatOfTheProtocol(t *testing.T) {
	full := filled[reply](1)
	full.Transacted.Timers[0].Repeat = nil // only a broker that knows it can ask for it
	sum := sha256.Sum256(fmt.Append(encode(full), sentinels))
	if got, want := fmt.Sprintf("%s %x", cluster.ForwardProtocol, sum[:8]), "queen-forward-1 a52a6e85aea9f109"; got != want {
		t.Errorf("the format is %q, was %q; if that protocol is released, raise the number in cluster.ForwardProtocol", got, want)
	}
}
