//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"queenmq/compat/broker"
)

// standby is a synchronous standby. It is pg_receivewal, because the test never promotes it.
type standby struct {
	absent    sync.Mutex // held by the fault
	receiving sync.Mutex // held while the process runs

	disconnect context.CancelFunc // guarded by absent
}

// newStandby keeps a standby connected to the embedded server of a data directory.
func (s *scenario) newStandby(home string) *standby {
	b, dir, r := &standby{disconnect: func() {}}, filepath.Join(s.TempDir(), "wal"), s.random()
	ctx, stop := context.WithCancel(context.WithoutCancel(s.ctx))
	var wg sync.WaitGroup
	wg.Go(func() {
		for wait(ctx, r, 200*time.Millisecond) {
			_ = b.receive(ctx, home, dir) // the server may be down; require checks that it works
		}
	})
	s.Cleanup(func() { stop(); wg.Wait() })
	return b
}

// receive streams from the server's current position until the connection ends.
func (b *standby) receive(ctx context.Context, home, dir string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	b.absent.Lock()
	b.receiving.Lock()
	defer b.receiving.Unlock()
	b.disconnect = cancel
	b.absent.Unlock()
	pg, err := broker.Postgres(home)
	if err != nil {
		return err
	}
	commandLine, err := os.ReadFile(filepath.Join(pg.Dir, "postmaster.opts"))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	server, _, _ := strings.Cut(string(commandLine), ` "`)
	return exec.CommandContext(ctx, filepath.Join(filepath.Dir(server), "pg_receivewal"),
		"--synchronous", "--no-loop", "--directory", dir, "--dbname", pg.URL()+"&application_name=standby").Run()
}

// require makes commits wait for the standby, and adds the fault that takes it away.
func (b *standby) require(s *scenario) {
	s.must(s.exec(`ALTER SYSTEM SET synchronous_standby_names = 'standby'`, `SELECT pg_reload_conf()`))
	s.must(s.eventually(func() error {
		_, err := s.queryInt(`SELECT pid FROM pg_stat_replication WHERE sync_state = 'sync'`)
		return err
	}))
	const topic = "without-standby"
	s.createTopic(topic, 1, fields{"queen.dedup.window.seconds": "3600"}, nil)
	s.faults = append(s.faults, Fault{"the synchronous standby is absent", func(ctx context.Context, r *rand.Rand) error {
		b.absent.Lock()
		defer b.absent.Unlock()
		b.disconnect()
		b.receiving.Lock()
		defer b.receiving.Unlock()
		// The first push commits on the primary only. Its retries find it there as a duplicate, and
		// must not be acknowledged either.
		away, back := context.WithTimeout(ctx, s.longest*3/4+time.Duration(r.Int64N(int64(s.longest*3/2))))
		defer back()
		for push := pushOf(topic, "0", fmt.Sprint(r.Uint64())); wait(away, r, 100*time.Millisecond); {
			if callJSON(away, http.MethodPost, s.anyNode(r), "push", push, nil) == nil {
				s.Error("a push was acknowledged without the standby")
				break
			}
		}
		return nil
	}})
}
