package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/cmd/queen/bench"
	"queenmq/compat/internal/clientinstall"
)

// Each backlog is more jobs than its worker completes in a round and its lead-in.
const (
	pythonBacklog        = 250_000
	nodeBacklog          = 500_000
	procrastinateBacklog = 30_000
	graphileBacklog      = 600_000
)

// script returns a command that runs a file of the directory workers. All sides of a language share its interpreter and packages.
func (l *lab) script(ctx context.Context, name string, args ...string) (*exec.Cmd, error) {
	dir := filepath.Join(l.root, "compat", "report", "workers")
	args = slices.Concat([]string{filepath.Join(dir, name)}, args)
	if filepath.Ext(name) == ".py" {
		python, err := clientinstall.Python(ctx, filepath.Join(dir, "requirements.txt"))
		cmd := exec.CommandContext(ctx, python, args...)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(l.root, "queen", "client", "python", "src"))
		return cmd, err
	}
	modules, err := clientinstall.Node(ctx, filepath.Join(dir, "package.json"))
	cmd := exec.CommandContext(ctx, filepath.Join(l.root, "bin", "nodejs", "bin", "node"), args...) // from .ci/need nodejs
	cmd.Env = append(os.Environ(), "NODE_PATH="+modules, "NODE_ENV=production")
	return cmd, err
}

// queenScript is a Python or Node worker on the job queue of a queenEffects.
type queenScript struct {
	queenEffects
	script string
}

func queenWorker(backlog int64, script string) load {
	return func(l *lab, t target) bench.Side {
		return &workerProcess{workerSystem: &queenScript{queenEffects{lab: l, target: t}, script}, name: script, database: t.database, backlog: backlog}
	}
}

func (q *queenScript) worker(ctx context.Context) (*exec.Cmd, error) {
	return q.lab.script(ctx, q.script, q.queue.name, effectGroup, q.queue.url)
}

// jobLibrary is a peer that keeps its jobs in PostgreSQL. Its script has its settings.
type jobLibrary struct {
	name, script  string
	backlog       int64
	addSQL        string // inserts the jobs $1 to $2
	unfinishedSQL string

	lab      *lab
	database string
	pool     *pgxpool.Pool
}

// libraryPayload is the JSON of job n, which has jobBytes.
const libraryPayload = `jsonb_build_object('text', rpad(n::text, 88))`

func procrastinate() jobLibrary {
	return jobLibrary{
		name: "Procrastinate", script: "run_procrastinate.py", backlog: procrastinateBacklog,
		addSQL: `INSERT INTO procrastinate_jobs (queue_name, task_name, args)
			SELECT 'default', 'empty', ` + libraryPayload + ` FROM generate_series($1::bigint, $2) n`,
		unfinishedSQL: "SELECT count(*) FROM procrastinate_jobs WHERE status <> 'succeeded'",
	}
}

func graphileWorker() jobLibrary {
	return jobLibrary{
		name: "Graphile Worker", script: "run_graphile.cjs", backlog: graphileBacklog,
		addSQL: `SELECT count(*) FROM graphile_worker.add_jobs(ARRAY(
			SELECT ('empty', ` + libraryPayload + `, NULL, NULL, NULL, NULL, NULL, NULL)::graphile_worker.job_spec FROM generate_series($1::bigint, $2) n))`,
		unfinishedSQL: "SELECT count(*) FROM graphile_worker._private_jobs", // it deletes a job to complete it
	}
}

func (j jobLibrary) load(l *lab, t target) bench.Side {
	j.lab, j.database = l, t.database
	return &workerProcess{workerSystem: &j, name: j.name, database: t.database, backlog: j.backlog}
}

func (j *jobLibrary) open(ctx context.Context, pool *pgxpool.Pool) error {
	j.pool = pool
	cmd, err := j.lab.script(ctx, j.script, "setup", j.database)
	if err != nil {
		return err
	}
	return clientinstall.Run(cmd)
}

func (j *jobLibrary) add(ctx context.Context, first, last int64) error {
	_, err := j.pool.Exec(ctx, j.addSQL, first, last)
	return err
}

func (j *jobLibrary) unfinished(ctx context.Context) (n int64, _ error) {
	err := j.pool.QueryRow(ctx, j.unfinishedSQL).Scan(&n)
	return n, err
}

func (j *jobLibrary) worker(ctx context.Context) (*exec.Cmd, error) {
	return j.lab.script(ctx, j.script, "work", j.database)
}
