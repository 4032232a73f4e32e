package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/testkit/poll"
)

const (
	// natsBinary is where `.ci/need nats-server` installs it.
	natsBinary = "bin/nats-server"
	// natsTimeout ends a load whose acks do not arrive.
	natsTimeout = time.Minute
)

// againstJetStream compares a queue of one partition with a stream, so an id is unique in all of either.
func againstJetStream() (all []comparison) {
	peers := []peer{jetStreamPeer("JetStream syncing", "sync_interval: always"), jetStreamPeer("JetStream", "")}
	for _, ids := range []idLoad{
		{name: "Single messages, 1 client", clients: 1, batch: 1},
		{name: "Single messages, 32 clients", clients: 32, batch: 1},
		{name: "Batches of 100, 8 clients", clients: 8, batch: 100},
	} {
		for _, p := range peers {
			// A batch can take the syncing peer longer than a light turn.
			all = append(all, comparison{name: ids.name, load: push(ids.clients, ids.batch), against: p, other: ids.publish, light: ids.batch == 1})
		}
	}
	return all
}

// jetStreamPeer is a nats-server with the default settings, apart from one of its jetstream block.
func jetStreamPeer(name, setting string) peer {
	return peer{name: name, start: func(ctx context.Context, l *lab) (t target, err error) {
		dir, err := l.tempDir()
		if err != nil {
			return t, err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return t, err
		}
		addr, err := freeAddress(ctx)
		if err != nil {
			return t, err
		}
		config := filepath.Join(dir, "nats.conf")
		text := fmt.Appendf(nil, "listen: %q\njetstream {\nstore_dir: %q\n%s\n}\n", addr, dir, setting)
		if err := os.WriteFile(config, text, 0o600); err != nil {
			return t, err
		}
		cmd := exec.CommandContext(ctx, filepath.Join(l.root, natsBinary), "--config", config)
		return target{nats: "nats://" + addr}, l.startListening(ctx, cmd, addr)
	}}
}

// startListening runs a peer until the lab's scope ends, and waits until it listens on addr.
func (l *lab) startListening(ctx context.Context, cmd *exec.Cmd, addr string) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancelCause(ctx)
	waited := make(chan struct{})
	go func() {
		defer close(waited)
		_ = cmd.Wait() // the process state tells more
		exited(fmt.Errorf("%s ended with %s", filepath.Base(cmd.Path), cmd.ProcessState))
	}()
	l.onClose(func() error {
		_ = cmd.Process.Kill() // it may have ended
		<-waited
		return nil
	})
	return awaitListener(running, addr)
}

func freeAddress(ctx context.Context) (string, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return listener.Addr().String(), listener.Close()
}

func awaitListener(ctx context.Context, addr string) error {
	return poll.Within(time.Minute).Retry(ctx, func() error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// idLoad is a load of messages with random ids. Each client has a connection, and waits for a batch's acks
// before it sends the next.
type idLoad struct {
	name           string
	clients, batch int
}

func (ids idLoad) publish(l *lab, t target) bench.Side {
	return &jetStream{idLoad: ids, url: t.nats, stream: l.name(), payload: payload(bench.Text, jobBytes)}
}

// jetStream is the side that publishes to a stream in file storage.
type jetStream struct {
	idLoad
	url, stream string
	payload     *bench.Payload

	publishers []*publisher
}

// publisher is one client of a stream.
type publisher struct {
	*jetStream
	client jetstream.JetStream
}

func (*jetStream) Name() string { return "JetStream" }

func (j *jetStream) Clients() int { return j.clients }

func (j *jetStream) Prepare(ctx context.Context) error {
	for range j.clients {
		conn, err := nats.Connect(j.url, nats.NoReconnect())
		if err != nil {
			return err
		}
		client, err := jetstream.New(conn)
		if err != nil {
			conn.Close()
			return err
		}
		j.publishers = append(j.publishers, &publisher{jetStream: j, client: client})
	}
	// The window is Queen's default. JetStream's own, of two minutes, would forget ids during a long run.
	_, err := j.publishers[0].client.CreateStream(ctx, jetstream.StreamConfig{Name: j.stream, Storage: jetstream.FileStorage, Duplicates: hour * time.Second})
	return err
}

func (j *jetStream) Round(ctx context.Context, t bench.Times, m *bench.Meter) error {
	to := m.Begin(time.Now(), t)
	ctx, cancel := context.WithDeadline(ctx, to.Add(natsTimeout))
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	for i, p := range j.publishers {
		send := p.sendBatch
		if j.batch == 1 {
			send = p.sendOne
		}
		group.Go(func() (err error) {
			for err == nil && time.Now().Before(to) {
				err = send(ctx, m.Shard(i))
			}
			return err
		})
	}
	return group.Wait()
}

func (p *publisher) sendOne(ctx context.Context, shard *bench.Shard) error {
	ack, err := p.client.PublishMsg(ctx, p.message())
	if err != nil {
		return err
	}
	return p.count(ack, shard)
}

func (p *publisher) sendBatch(ctx context.Context, shard *bench.Shard) error {
	futures := make([]jetstream.PubAckFuture, p.batch)
	for i := range futures {
		var err error
		futures[i], err = p.client.PublishMsgAsync(p.message())
		if err != nil {
			return err
		}
	}
	for _, future := range futures {
		select {
		case ack := <-future.Ok():
			if err := p.count(ack, shard); err != nil {
				return err
			}
		case err := <-future.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (p *publisher) message() *nats.Msg {
	id, value := uuid.New(), make([]byte, p.payload.Size())
	p.payload.Fill(value, uint64(id.ID()))
	return &nats.Msg{Subject: p.stream, Header: nats.Header{jetstream.MsgIDHeader: {id.String()}}, Data: value}
}

// count checks an ack and counts its message. Counting whole batches would lose much of a round
// when the server syncs each message.
func (p *publisher) count(ack *jetstream.PubAck, shard *bench.Shard) error {
	if ack.Duplicate {
		return fmt.Errorf("message %d has a new id, but is acknowledged as a duplicate", ack.Sequence)
	}
	shard.Answered(time.Time{}, time.Now(), 1, p.payload.Size())
	return nil
}

func (*jetStream) Verify(context.Context) (bench.Verified, error) {
	return bench.Verified{}, errors.ErrUnsupported
}

// Close leaves the stream, which is removed with its server's directory.
func (j *jetStream) Close(context.Context) error {
	for _, p := range j.publishers {
		p.client.Conn().Close()
	}
	return nil
}
