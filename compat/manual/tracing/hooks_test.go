package tracing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"queenmq/queen/client"
)

// TestManualTracingExampleCarriesATrace in the parent directory runs this test with a broker.
func TestOneTraceCoversAPipeline(t *testing.T) {
	urls := []string{os.Getenv("QUEEN_URL")}
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// work runs a worker until a job is not snoozed.
	work := func(queue string, handler client.Handler) {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		cfg := client.WorkerConfig{URLs: urls, Queue: queue, Hook: Job, Logger: slog.New(slog.DiscardHandler)}
		worker, err := client.NewWorker(cfg, func(ctx context.Context, job *client.Job) error {
			err := handler(ctx, job)
			if client.AckStatus(ctx, err) != "retry" {
				stop()
			}
			return err
		})
		must(err)
		must(worker.Run(ctx))
	}

	producer, err := client.NewProducer(client.ProducerConfig{URLs: urls, Hook: Push})
	must(err)
	ctx, request := tracer.Start(t.Context(), "request")
	_, err = producer.Send(ctx, client.Message{Queue: "orders", Payload: []byte("1")})
	must(errors.Join(err, producer.Close(ctx)))
	request.End()
	work("orders", func(ctx context.Context, job *client.Job) error {
		if job.Attempt == 1 {
			return client.Snooze(0)
		}
		_, span := tracer.Start(ctx, "charge")
		span.End()
		job.Push(client.Message{Queue: "bills", Payload: job.Payload})
		return nil
	})
	work("bills", func(context.Context, *client.Job) error { return client.DeadLetter(errors.New("no address")) })

	names := map[trace.SpanID]string{}
	for _, s := range recorder.Ended() {
		names[s.SpanContext().SpanID()] = s.Name()
	}
	var got []string
	for _, s := range recorder.Ended() {
		got = append(got, fmt.Sprintf("%s > %s: %s", names[s.Parent().SpanID()], s.Name(), s.Status().Code))
		if s.SpanContext().TraceID() != request.SpanContext().TraceID() {
			t.Errorf("%s is in another trace", s.Name())
		}
	}
	want := []string{
		"request > send orders: Unset",
		" > request: Unset",
		"send orders > process orders: Unset",
		"process orders > charge: Unset",
		"send orders > process orders: Unset",
		"process orders > process bills: Error",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the spans are\n%q, want\n%q", got, want)
	}
}
