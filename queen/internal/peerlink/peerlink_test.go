package peerlink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// link is a client and a server in a synctest bubble.
type link struct {
	*Client
	status atomic.Uint32
	thawed atomic.Pointer[chan struct{}] // if set, the server gets no bytes until it is closed
}

type freezable struct {
	net.Conn
	l *link
}

func (f freezable) Read(p []byte) (int, error) {
	n, err := f.Conn.Read(p)
	if thawed := f.l.thawed.Load(); thawed != nil {
		<-*thawed
	}
	return n, err
}

func (f freezable) Write(p []byte) (int, error) {
	if thawed := f.l.thawed.Load(); thawed != nil {
		<-*thawed
	}
	return f.Conn.Write(p)
}

func (f freezable) Close() error {
	_, _ = f.Write(nil)
	return f.Conn.Close()
}

func (l *link) freeze() (thaw func()) {
	thawed := make(chan struct{})
	l.thawed.Store(&thawed)
	return func() { close(thawed) }
}

func open(t *testing.T, handle func(context.Context, *Call)) *link {
	near, far := net.Pipe()
	l := &link{}
	l.status.Store(uint32(Accepting))
	var serving sync.WaitGroup
	serving.Go(func() {
		Serve(t.Context(), freezable{far, l}, Handler{Report: func() uint64 { return 42 }, Handle: handle, Cause: errors.New, StallMax: time.Second, Status: func() Status { return Status(l.status.Load()) }})
	})
	var err error
	l.Client, err = Connect(t.Context(), near)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close(); serving.Wait() })
	return l
}

func echo(_ context.Context, c *Call) { c.Reply(c.Request) }

// awaitEnd replies with the reason why its wait has ended.
func awaitEnd(ctx context.Context, c *Call) {
	<-c.Waits.Done()
	c.Reply(fmt.Append(nil, context.Cause(c.Waits), ctx.Err() != nil))
}

func (l *link) want(ctx context.Context, t *testing.T, o Options, reply string, wantErr error) {
	t.Helper()
	got, err := l.Call(ctx, []byte("request"), o)
	if string(got) != reply || !errors.Is(err, wantErr) {
		t.Errorf("got %q and %v, want %q and %v", got, err, reply, wantErr)
	}
}

func TestEachCallGetsItsOwnReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, echo)
		var calls sync.WaitGroup
		for i, size := range []int{0, 1, 2, chunkBytes, chunkBytes + 1, 2 * chunkBytes, RequestBytesMax} {
			calls.Go(func() {
				request := bytes.Repeat([]byte{byte(i), 1, 2}, size)[:size]
				got, err := l.Call(t.Context(), request, Options{})
				if err != nil || !bytes.Equal(got, request) {
					t.Errorf("%d bytes came back as %d, with %v", size, len(got), err)
				}
			})
		}
		calls.Wait()
		if _, err := l.Call(t.Context(), make([]byte, RequestBytesMax+1), Options{}); !errors.Is(err, ErrDeclined) {
			t.Errorf("an oversized request got %v", err)
		}
	})
}

func TestALargeReplyWaitsForMemoryAndDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent atomic.Int32
		l := open(t, func(ctx context.Context, c *Call) { echo(ctx, c); sent.Add(1) })
		announced := 0
		_, err := l.Call(t.Context(), make([]byte, 3*chunkBytes), Options{BeforeLarge: func(size int) {
			announced = size
			l.want(t.Context(), t, Options{}, "request", nil)
			<-time.After(time.Minute)
			if sent.Load() != 1 {
				t.Error("the large reply was sent before it had memory")
			}
		}})
		if err != nil || announced != 3*chunkBytes {
			t.Errorf("announced %d bytes, with %v", announced, err)
		}
	})
}

func TestACanceledCallStillGetsItsReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, awaitEnd)
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errors.New("gone"))
		defer cancel()
		l.want(ctx, t, Options{}, "gone true", nil)
		l.want(t.Context(), t, Options{EndWait: ctx.Done()}, "the wait was ended false", nil)
	})
}

func TestADrainingServerFinishesItsCallsAndTakesNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, func(ctx context.Context, c *Call) { <-time.After(time.Minute); awaitEnd(ctx, c) })
		time.AfterFunc(tick/2, func() {
			l.status.Store(uint32(Draining))
			l.want(t.Context(), t, Options{}, "", ErrDeclined) // the client does not know yet
		})
		l.want(t.Context(), t, Options{}, "the wait was ended false", nil)
		synctest.Wait()
		if err := l.Close(); !errors.Is(err, errDrained) {
			t.Errorf("the connection ended with %v", err)
		}
	})
}

func TestAFrozenServerLosesItsCallsAndNeverRunsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := open(t, func(context.Context, *Call) { t.Error("a call ran after its client had given up") })
		thaw, began := l.freeze(), time.Now()
		time.AfterFunc(time.Second+tick/2, func() {
			if l.Ready() {
				t.Error("still ready after a second")
			}
		})
		l.want(t.Context(), t, Options{}, "", ErrLost)
		if took := time.Since(began); took < 2*time.Second || took > 2500*time.Millisecond {
			t.Errorf("the call failed after %v", took)
		}
		l.want(t.Context(), t, Options{}, "", ErrDeclined)
		thaw()
	})
}

func TestAServerLearnsThatItsReplyWasNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan bool, 1)
		l := open(t, func(ctx context.Context, c *Call) { <-ctx.Done(); sent <- c.Reply(nil) })
		time.AfterFunc(time.Minute, func() { _ = l.Close() })
		l.want(t.Context(), t, Options{}, "", ErrLost)
		if <-sent {
			t.Error("Reply reported success")
		}
	})
}

func TestALeaseIsNotRenewedByPingsThatHaveWaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := make(chan *Call, 1)
		l := open(t, func(ctx context.Context, c *Call) {
			calls <- c
			<-ctx.Done()
		})
		var calling sync.WaitGroup
		calling.Go(func() { _, _ = l.Call(t.Context(), nil, Options{}) })
		call := <-calls
		<-time.After(time.Minute)
		if left := time.Until(call.Lease()); left < leaseTime-tick {
			t.Errorf("the lease of a connected client lasts %v", left)
		}
		thaw := l.freeze()
		<-time.After(leaseTime - tick/2)
		before := call.Lease()
		thaw()
		synctest.Wait()
		if after := call.Lease(); !after.Equal(before) {
			t.Errorf("old pings have extended the lease by %v", after.Sub(before))
		}
		_ = l.Close()
		calling.Wait()
	})
}
