package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
)

// redisBinary and djangoPython come from .ci/need redis-server python.
const redisBinary, djangoPython = "bin/redis-server/bin/redis-server", "bin/python/bin/python3"

var djangoColumns = []string{"Queen", "django-tasks-db", "Celery on Redis"}

// djangoBackends runs django/measure.py for each side in turn, on new servers.
func djangoBackends(ctx context.Context, l *lab) (figures []figure, _ error) {
	dir := filepath.Join(l.root, "compat", "report", "django")
	requirements := filepath.Join(dir, "requirements.txt")
	venv, err := clientinstall.Cached(requirements, func(venv string) []*exec.Cmd {
		return []*exec.Cmd{
			exec.CommandContext(ctx, filepath.Join(l.root, djangoPython), "-m", "venv", venv),
			exec.CommandContext(ctx, filepath.Join(venv, "bin", "pip"), "install", "-q", "--disable-pip-version-check", "-r", requirements),
		}
	})
	if err != nil {
		return nil, err
	}
	sides := []string{"queen", "db", "celery"}
	var rounds [3][3][]float64 // by measure and side
	for range l.rounds {
		for i, side := range sides {
			cmd := exec.CommandContext(ctx, filepath.Join(venv, "bin", "python"), "-B", "measure.py")
			cmd.Dir = dir
			measures, err := l.djangoRound(ctx, cmd, side)
			if err != nil {
				return nil, err
			}
			for m, value := range measures {
				rounds[m][i] = append(rounds[m][i], value)
			}
		}
	}
	for m, measure := range []string{"Enqueue, one thread", "Work, four handlers", "From enqueue to start, p50"} {
		format := func(values []float64) string { return rounded(median(values)) + "/s" }
		if m == 2 {
			format = func(values []float64) string { return fmt.Sprintf("%.1f ms", median(values)) }
		}
		cells := format(rounds[m][0])
		for _, other := range rounds[m][1:] {
			ratios := make([]float64, len(other))
			for r := range other {
				ratios[r] = rounds[m][0][r] / other[r]
			}
			cells += fmt.Sprintf(" | %s; ratio %.2f", format(other), median(ratios))
		}
		figures = append(figures, figure{measure, cells})
	}
	return figures, nil
}

// djangoRound starts the servers of a side, and runs cmd with their addresses.
func (l *lab) djangoRound(ctx context.Context, cmd *exec.Cmd, side string) (_ []float64, err error) {
	stop := l.scope()
	defer func() { err = errors.Join(err, stop()) }()
	dir, err := l.tempDir()
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err != nil {
		return nil, err
	}
	var t target
	if side == "queen" {
		t, err = l.startBroker(ctx, l.queen)
	} else {
		t.database, err = l.newDatabase(ctx)
	}
	socket := filepath.Join(dir, "redis")
	if err == nil && side == "celery" {
		err = l.startRedis(ctx, socket)
	}
	if err == nil {
		err = l.db.Settle(ctx)
	}
	if err != nil {
		return nil, err
	}
	cmd.Env = append(os.Environ(), "SIDE="+side, "DATABASE_URL="+t.database, "QUEEN_URL=http://"+t.http, "REDIS_URL=redis+socket://"+socket,
		"STARTS="+filepath.Join(dir, "starts"), "DJANGO_SETTINGS_MODULE=settings", "C_FORCE_ROOT=1", "PYTHONDONTWRITEBYTECODE=1",
		"PYTHONPATH="+filepath.Join(l.root, "queen", "client", "python", "src"))
	return numbersOf(cmd, 3)
}

// startRedis starts a Redis with its default persistence, which does not sync a write.
func (l *lab) startRedis(ctx context.Context, socket string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(l.root, redisBinary), "--port", "0", "--unixsocket", socket, "--dir", filepath.Dir(socket))
	p, err := process.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return err
	}
	l.onClose(func() error {
		defer p.Wait()
		return p.Cmd.Process.Kill()
	})
	return poll.Within(time.Minute).Retry(ctx, func() error {
		_, err := os.Stat(socket)
		return err
	})
}

// numbersOf runs a command that prints a JSON array of n numbers.
func numbersOf(cmd *exec.Cmd, n int) (numbers []float64, _ error) {
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.Unmarshal(out, &numbers)
	}
	if err == nil && len(numbers) != n {
		err = fmt.Errorf("it printed %d numbers, want %d", len(numbers), n)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cmd, err)
	}
	return numbers, nil
}
