// Package tracing carries an OpenTelemetry trace from a producer through a pipeline of workers.
package tracing

import (
	"context"
	"slices"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"queenmq/queen/client"
)

var (
	tracer = otel.Tracer("queen")
	w3c    propagation.TraceContext // the headers traceparent and tracestate
)

// Push is a ProducerConfig.Hook.
func Push(ctx context.Context, m *client.Message) func(client.Pushed, error) {
	ctx, span := tracer.Start(ctx, "send "+m.Queue, trace.WithSpanKind(trace.SpanKindProducer))
	span.SetAttributes(attribute.String("messaging.message.id", m.ID))
	for _, h := range traceHeaders(ctx) {
		m.Headers = append(slices.DeleteFunc(m.Headers, func(old client.Header) bool { return old.Key == h.Key }), h)
	}
	return func(_ client.Pushed, err error) {
		if err != nil {
			span.SetStatus(codes.Error, err.Error())
		}
		span.End()
	}
}

// Job is a WorkerConfig.Hook.
func Job(ctx context.Context, job *client.Job, next func(context.Context) error) error {
	carrier := propagation.MapCarrier{}
	for _, h := range job.Headers {
		carrier[h.Key] = string(h.Value)
	}
	ctx, span := tracer.Start(w3c.Extract(ctx, carrier), "process "+job.Queue, trace.WithSpanKind(trace.SpanKindConsumer))
	defer span.End()
	job.PushHeaders = traceHeaders(ctx)
	err := next(ctx)
	status := client.AckStatus(ctx, err)
	span.SetAttributes(attribute.String("messaging.message.id", job.ID), attribute.String("queen.ack.status", status))
	if status == "failed" || status == "dlq" {
		span.SetStatus(codes.Error, err.Error())
	}
	return err
}

func traceHeaders(ctx context.Context) (headers []client.Header) {
	carrier := propagation.MapCarrier{}
	w3c.Inject(ctx, carrier)
	for key, value := range carrier {
		headers = append(headers, client.Header{Key: key, Value: []byte(value)})
	}
	return headers
}
