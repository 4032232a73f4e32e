// Runs the hooks that the manual shows. QUEEN_EXAMPLES is their directory, and nothing leaves the process.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Snooze } from "queen-client";
import { client, newQueue } from "../broker.js";
import { project } from "./project.js";

/** Imports an example of the manual, with the given modules as its own imports resolve them. */
async function example(t, name, modules) {
  const source = readFileSync(join(process.env.QUEEN_EXAMPLES, name), "utf8");
  const file = join(project(t), name);
  const exports = Object.entries(modules).map(([alias, module]) => `export * as ${alias} from "${module}";`);
  writeFileSync(
    file,
    source.replace('"queen-client"', `"${import.meta.resolve("queen-client")}"`) + exports.join("\n"),
  );
  return import(file);
}

test("OpenTelemetry links each job to its push", async (t) => {
  const { pushHook, jobHook, api, sdk } = await example(t, "otel-hooks.mjs", {
    api: "@opentelemetry/api",
    sdk: "@opentelemetry/sdk-trace-node",
  });
  const exporter = new sdk.InMemorySpanExporter();
  const provider = new sdk.NodeTracerProvider({ spanProcessors: [new sdk.SimpleSpanProcessor(exporter)] });
  provider.register();
  t.after(() => [api.trace, api.context, api.propagation].forEach((part) => part.disable()));
  const [queen, queue, tracer] = [client({ pushHook, jobHook }), await newQueue(), api.trace.getTracer("test")];
  await tracer.startActiveSpan("request", (span) =>
    queen.pushMany([0, 1].map((payload) => ({ queue, payload }))).then(() => span.end()),
  );
  await queen
    .worker(queue, { idleTimeoutMs: 0 }, async (job) => {
      await null;
      tracer.startSpan("query").end();
      assert.equal(job.payload, 0);
    })
    .run();
  await provider.forceFlush();
  const spans = exporter.getFinishedSpans();
  const parent = (span) => spans.find((other) => other.spanContext().spanId === span.parentSpanContext?.spanId);
  const ancestry = (span) => (span ? [span.name, ...ancestry(parent(span))] : []);
  const queries = spans.filter(({ name }) => name === "query");
  assert.deepEqual(queries.map(ancestry), Array(2).fill(["query", `process ${queue}`, `send ${queue}`, "request"]));
  assert.deepEqual(
    queries.map((span) => parent(span).status.code),
    [api.SpanStatusCode.UNSET, api.SpanStatusCode.ERROR],
  );
});

test("Sentry gets each failure, with its own job's id", async (t) => {
  const { jobHook, sentry } = await example(t, "sentry-hooks.mjs", { sentry: "@sentry/node" });
  const events = [];
  const send = async ([, items]) => (
    events.push(...items.filter(([{ type }]) => type === "event").map(([, event]) => event)),
    {}
  );
  sentry.init({
    dsn: "http://key@127.0.0.1:1/1",
    defaultIntegrations: false,
    transport: () => ({ send, flush: async () => true }),
  });
  const [queen, queue] = [client({ jobHook }), await newQueue()];
  await queen.pushMany(["a", "b", "snoozes"].map((id) => ({ queue, id, payload: 1 })));
  const handler = (job) => Promise.reject(job.id === "snoozes" ? new Snooze(3600_000) : new Error(`${job.id} failed`));
  await queen.worker(queue, { concurrency: 3, idleTimeoutMs: 0 }, handler).run();
  await sentry.close();
  assert.deepEqual(events.map((event) => [event.tags.job, event.exception.values[0].value]).sort(), [
    ["a", "a failed"],
    ["b", "b failed"],
  ]);
  assert.equal((await queen.job(queue, "a")).state, "dead");
});
