// Lists the jobs that a test has pushed, and runs them.

import { driverOf } from "../drivers.js";
import { jobStatus } from "../job-control.js";
import { Job } from "../job.js";
import { parse } from "../json.js";
import { DEFAULT_GROUP, refuseUnknown } from "../message.js";
import { Failure, Outcome } from "../outcomes.js";
import { states } from "../queen.js";
import { Call, UNCOMMITTED } from "../worker/call.js";
import { Subscription } from "../worker/subscription.js";
import { delivered } from "./make-job.js";
import { Memory } from "./memory.js";
import { mark, rolledBack } from "./rollbacks.js";

/** @import * as api from "../../testing.js" */
/** @import { Ack, JobState } from "../wire.js" */
/** @import { Options } from "../worker/subscription.js" */
/** @import { StoredJob } from "./memory.js" */

const ROUNDS_MAX = 1000;

/** @type {typeof api.capture} */
export function capture(queen, { database, ...rest } = {}) {
  refuseUnknown(rest);
  const state = states.get(queen);
  if (!state) throw new TypeError("pass the application's Queen, as in capture(queen)");
  if (state.running) throw new Error("the workers are running; stop them before the capture");
  if (database !== undefined) driverOf(database);
  const memory = new Memory(database);
  const backend = memory.backend();
  state.captured = backend;

  /**
   * Runs a handler as a worker does, and returns the job's new state with the error of a failure.
   * @param {StoredJob} job
   * @param {Options} worker
   * @returns {Promise<{ next: JobState, error?: unknown }>}
   */
  async function attempt(job, worker) {
    const { attempts = 0, failures = 0, lastError } = memory.stateOf(job, worker.group);
    /** @type {{ xid: string, result?: string }[]} */
    const completions = [];
    /** @type {Options["completeIn"]} */
    const completeIn = async (connection, _, result) => {
      memory.needDatabase();
      completions.push({ xid: await mark(connection), result });
    };
    const message = { ...delivered(job.message), deliveryCount: attempts + 1 };
    /** @type {[Ack, Outcome | undefined]} */
    const [ack, outcome] = await new Promise((resolve) => {
      void new Call(new Subscription({ ...worker, completeIn }), message, (...ended) => resolve(ended)).run();
    });
    const undone = await rolledBack(
      database,
      completions.map(({ xid }) => xid),
    );
    const committed = completions.find(({ xid }) => !undone.has(xid));
    if (committed || (ack.status === "completed" && !ack.receipt)) {
      const [result, resultError] = [parse((committed ?? ack).result ?? "null"), committed ? undefined : ack.error];
      return { next: { state: "finished", outcome: "completed", result, resultError } };
    }
    const counted = ack.status === "postpone" ? attempts : attempts + 1;
    if (!ack.error && !ack.receipt) return { next: { state: "retrying", attempts: counted, failures, lastError } };
    /** @type {JobState} */
    const next = {
      state: ack.status === "dlq" ? "dead" : "retrying",
      attempts: counted,
      failures: failures + 1,
      lastError: ack.error ?? UNCOMMITTED,
    };
    if (ack.receipt) return { next, error: new Error(UNCOMMITTED) };
    if (outcome instanceof Failure) return { next, error: outcome.cause };
    return outcome?.constructor === Outcome ? { next, error: outcome } : { next }; // a timeout, or the handler's choice
  }

  return {
    async pushed(queue) {
      return (await memory.jobs()).filter((job) => queue === undefined || job.queue === queue).map(listed);
    },

    async run({ delayed = false, ...rest } = {}) {
      refuseUnknown(rest);
      if (delayed) await memory.fireTimers();
      const statuses = [];
      const seen = new Set();
      for (let round = 0; round < ROUNDS_MAX; round++) {
        const jobs = (await memory.jobs()).filter((job) => !seen.has(job) && !memory.isPending(job));
        if (jobs.length === 0) return statuses;
        for (const job of jobs.sort((a, b) => (a.fired ?? 0) - (b.fired ?? 0))) {
          seen.add(job);
          for (const worker of state.workers.filter(({ queue }) => queue === job.queue)) {
            if (!["waiting", "retrying"].includes(memory.stateOf(job, worker.group).state)) continue;
            const id = (job.message.id ??= String(delivered(job.message).transactionId));
            const ended = await attempt(job, worker);
            memory.statesOf(job).set(worker.group ?? DEFAULT_GROUP, ended.next);
            if ("error" in ended) throw ended.error;
            statuses.push(jobStatus({ queue: job.queue, id }, ended.next));
          }
        }
      }
      throw new Error(
        `the jobs have pushed further jobs ${ROUNDS_MAX} times in a row; give a job that repeats itself a delayMs`,
      );
    },

    restore() {
      if (state.captured === backend) state.captured = undefined;
    },
  };
}

/**
 * @param {StoredJob} job
 * @returns {api.CapturedJob}
 */
function listed({ message, timer, when }) {
  const { queue, payload, key, partition, headers } = new Job(delivered(message), /** @type {never} */ (undefined));
  const schedule = {
    delayMs: message.delayMs ?? when?.delayMs,
    timer: when && timer,
    at: when?.deliverAt && new Date(when.deliverAt),
    everyMs: when?.every && parseInt(when.every),
    cron: when?.cron,
    timeZone: when?.timeZone,
  };
  const given = Object.entries(schedule).filter(([, value]) => value !== undefined);
  return { queue, id: message.id, payload, key, partition, headers, ...Object.fromEntries(given) };
}
