// A worker for the previous release's package. rolling_workers_test.go describes its jobs.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/queen/client"
)

func main() {
	if err := work(); err != nil {
		log.Fatal(err)
	}
}

func work() error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer pool.Close()
	cfg := client.WorkerConfig{URLs: strings.Split(os.Getenv("QUEEN_URL"), ","), Queue: "go", Group: os.Getenv("GROUP"), Concurrency: 2, Lease: 5 * time.Second}
	worker, err := client.NewWorker(cfg, func(ctx context.Context, job *client.Job) error {
		var payload struct{ Fail, Complete bool }
		if err := json.Unmarshal(job.Payload, &payload); err != nil {
			return err
		}
		if payload.Fail && job.Attempt == 1 {
			return errors.New("the first attempt fails")
		}
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "INSERT INTO public.effects VALUES ($1, $2, $3)", cfg.Queue, job.ID, job.Attempt)
			if err != nil || !payload.Complete {
				return err
			}
			return client.Complete(ctx, job, tx.Exec)
		})
	})
	if err != nil {
		return err
	}
	return worker.Run(ctx)
}
