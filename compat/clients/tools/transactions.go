package main

import (
	"context"
	"errors"

	"steps"
)

// transaction returns the name of the transactional id and of its topic.
func (p *program) transaction() string { return p.topic + "-txn" }

// abandonTransaction kills a producer once kafka-transactions shows its open transaction.
func (p *program) abandonTransaction(ctx context.Context) error {
	name := p.transaction()
	ctx, kill := context.WithCancelCause(ctx)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		_, err := p.tool(ctx, "", "producer-perf", "--topic", name, "--num-records", "600", "--record-size", "10", "--throughput", "1",
			"--transactional-id", name, "--transaction-duration-ms", "600000",
			"--producer-props", "bootstrap.servers="+p.broker, "transaction.timeout.ms=600000")
		kill(err)
	}()
	defer func() { kill(nil); <-exited }()
	return steps.Wait(ctx, "a transaction starts at offset 0", func() (bool, error) {
		err := p.says(ctx, `(?m)\s0\s*$`, "transactions", "describe-producers", "--topic", name, "--partition", "0")
		return err == nil, err
	})
}

func (p *program) describeTransaction(ctx context.Context) error {
	name := p.transaction()
	return errors.Join(
		p.says(ctx, name+`\s+\d+\s+\d+\s+Ongoing`, "transactions", "list"),
		p.says(ctx, `Ongoing\s+600000\s.*`+name+`-0`, "transactions", "describe", "--transactional-id", name),
		p.says(ctx, `^Topic.*\n$`, "transactions", "find-hanging", "--topic", name, "--max-transaction-timeout", "0"),
	)
}

func (p *program) abortTransaction(ctx context.Context) error {
	name := p.transaction()
	return errors.Join(
		p.says(ctx, ``, "transactions", "abort", "--topic", name, "--partition", "0", "--start-offset", "0"),
		p.says(ctx, `\sNone\s*$`, "transactions", "describe-producers", "--topic", name, "--partition", "0"),
		p.says(ctx, ``, "topics", "--delete", "--topic", name),
	)
}
