// Hooks for `new Queen({ jobHook, pushHook })` that continue the OpenTelemetry trace of a push in its job.
import { context, propagation, ROOT_CONTEXT, SpanKind, SpanStatusCode, trace } from "@opentelemetry/api";

function traced(name, kind, parent, work) {
  return trace.getTracer("queen").startActiveSpan(name, { kind }, parent, (span) =>
    work()
      .catch((error) => span.setStatus({ code: SpanStatusCode.ERROR, message: String(error) }))
      .finally(() => span.end()),
  );
}

export const pushHook = (message, next) =>
  traced(`send ${message.queue}`, SpanKind.PRODUCER, context.active(), () => {
    propagation.inject(context.active(), message.headers);
    return next();
  });

export const jobHook = (job, next) =>
  traced(`process ${job.queue}`, SpanKind.CONSUMER, propagation.extract(ROOT_CONTEXT, job.headers), next);
