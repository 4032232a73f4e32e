// Looks up, awaits, cancels and retries a job by its id.

import { setTimeout as sleep } from "node:timers/promises";
import { BACKOFF_MIN_MS } from "./brokers.js";
import { BrokerError, QueenError } from "./errors.js";
import { delayTimer, delayTimers } from "./message.js";

/** @import { JobStatus } from "../index.js" */
/** @import { Producer } from "./producer.js" */
/** @import { Requests } from "./requests.js" */
/** @import { IdSearch, JobState, PendingTimer } from "./wire.js" */
/** @typedef {{ queue: string, id: string, group?: string, partition?: string, offset?: number }} JobRef */

const WAIT_MAX_MS = 30_000; // of one request, so that a proxy's limit or a silent connection costs little
const DELAYED_PAUSE_MS = 500;

export class JobControl {
  #producer;
  #requests;
  #waits;

  /**
   * @param {Producer} producer
   * @param {Requests} requests
   * @param {Requests} waits Has connections of its own, so that no push queues behind a wait.
   */
  constructor(producer, requests, waits) {
    this.#producer = producer;
    this.#requests = requests;
    this.#waits = waits;
  }

  /**
   * @param {JobRef} ref
   * @param {number} waitMs
   * @returns {Promise<JobStatus | null>}
   */
  async job(ref, waitMs) {
    const deadline = performance.now() + waitMs;
    const left = () => Math.max(Math.ceil(deadline - performance.now()), 0);
    let status = await this.#find(ref, left, false);
    while (status && !hasEnded(status) && left() > 0) {
      // The wait stays with this job, even if its id is pushed again.
      ref = { ...ref, partition: status.partition ?? ref.partition, offset: status.offset ?? undefined };
      status = await this.#find(ref, left, true);
      // A broker does not wait while it is stopping.
      if (status && !hasEnded(status))
        await sleep(Math.min(status.state === "delayed" ? DELAYED_PAUSE_MS : BACKOFF_MIN_MS, left()));
    }
    return status;
  }

  /**
   * Returns a job, or its timer.
   * @param {JobRef} ref
   * @param {() => number} left The milliseconds until the caller's deadline.
   * @param {boolean} waits
   */
  async #find(ref, left, waits) {
    const { brokers, timeoutMs, retryForMs } = this.#waits;
    const retry = this.#waits.retries(Math.max(retryForMs, left()));
    for (let missed = false; ; ) {
      const ms = waits ? Math.min(left(), WAIT_MAX_MS) : 0;
      /** @type {JobState | QueenError} */
      const response = await brokers.send(path(ref, "", ms), undefined, timeoutMs + Math.min(left(), WAIT_MAX_MS));
      if (response instanceof QueenError && !isAbsent(response)) {
        if (await retry(response)) continue;
        throw response;
      }
      const status = response instanceof QueenError ? await this.#delayed(ref) : jobStatus(ref, response);
      if (status) return status;
      const absent = /** @type {BrokerError} */ (response);
      // Only the broker can find a named timer by its id, so it does the waiting.
      if (left() > 0 && absent.body.pendingTimer) {
        if (waits) await sleep(Math.min(DELAYED_PAUSE_MS, left()));
        waits = true;
        continue;
      }
      if (missed) return unknownJob(absent);
      missed = true; // its timer may have fired between the two requests
    }
  }

  /** @param {JobRef} ref */
  async cancel(ref) {
    // The timer goes first: if it fires meanwhile, the second step finds its job.
    const timer = await this.#timer(ref);
    if (timer && ref.group !== undefined)
      throw new TypeError(
        `job ${JSON.stringify(ref.id)} is still delayed, so it can be canceled only for all groups; omit group`,
      );
    if (timer && !ref.partition) {
      const job = await this.#find(ref, () => 0, false);
      if (job?.partition && !hasEnded(job) && job.partition !== (timer.partition ?? "Default"))
        throw inSeveralPartitions(ref.id);
    }
    const removed = timer !== undefined && (await this.#producer.cancelTimer(ref.queue, timer.timerKey));
    try {
      return (await this.#change(ref, "/cancel")) || removed;
    } catch (error) {
      // The default group does not read the queue, or is not this user's. That matters only for a stored job.
      const unread = error instanceof BrokerError && ["unknown_group", "forbidden"].includes(error.code);
      if (removed && unread && !(await this.#mayBeStored(ref))) return true;
      throw error;
    }
  }

  /** @param {JobRef} ref */
  async #mayBeStored({ queue, id, partition }) {
    /** @type {IdSearch} */
    const { matches, timedOut } = await this.#requests.call(
      `resources/queues/${encodeURIComponent(queue)}/ids?transactionId=${encodeURIComponent(id)}`,
    );
    return timedOut || matches.some((match) => match.stored && (!partition || match.partition === partition));
  }

  /** @param {JobRef} ref */
  retry(ref) {
    return this.#change(ref, "/retry");
  }

  /**
   * @param {JobRef} ref
   * @param {string} action
   */
  async #change(ref, action) {
    try {
      /** @type {{ changed: boolean }} */
      const { changed } = await this.#requests.call(path(ref, action), {}, { id: ref.id, harmless: true });
      return changed;
    } catch (error) {
      if (error instanceof BrokerError && isAbsent(error)) return unknownJob(error) ?? false;
      throw error;
    }
  }

  /**
   * Returns the status of a job that is still a timer.
   * @param {JobRef} ref
   * @returns {Promise<JobStatus | undefined>}
   */
  async #delayed(ref) {
    const timer = await this.#timer(ref);
    return timer && delayedStatus(ref, timer);
  }

  /**
   * Returns the timer of a delayed job, in any partition if none is given.
   * @param {JobRef} ref
   */
  async #timer({ queue, id, partition }) {
    const [timers, prefix] = [`timers/${encodeURIComponent(queue)}`, delayTimers(id)];
    let names = [delayTimer(id, partition)];
    if (!partition) {
      /** @type {{ rows: PendingTimer[] }} */
      const { rows } = await this.#requests.call(`${timers}?limit=2&after=${encodeURIComponent(prefix)}`);
      names = rows.map(({ timerKey }) => timerKey).filter((name) => name.startsWith(prefix));
    }
    if (names.length > 1) throw inSeveralPartitions(id);
    if (names.length === 0) return undefined;
    /** @type {PendingTimer} */
    const timer = await this.#requests.call(`${timers}/${encodeURIComponent(names[0])}`);
    return timer.found ? timer : undefined;
  }
}

/**
 * @param {JobRef} ref
 * @param {PendingTimer} timer
 */
function delayedStatus(ref, timer) {
  return jobStatus(ref, { state: "delayed", lastError: timer.lastError, nextRunAt: timer.deliverAt });
}

/** @param {string} id */
export function inSeveralPartitions(id) {
  return new TypeError(`several partitions have a job ${JSON.stringify(id)}; pass partition`);
}

/** @param {JobStatus} status */
function hasEnded({ state }) {
  return state === "finished" || state === "dead";
}

/** @param {QueenError} error */
function isAbsent(error) {
  return (
    error instanceof BrokerError &&
    ["unresolvable", "unknown_queue", "unknown_group", "unknown_partition"].includes(error.code)
  );
}

/**
 * An unknown group says nothing about the job, and may be a typo.
 * @param {BrokerError} error
 */
function unknownJob(error) {
  if (error.code === "unknown_group") throw error;
  return null;
}

/**
 * @param {JobRef} ref
 * @param {string} action
 */
function path({ queue, id, group, partition, offset }, action, waitMs = 0) {
  const query = new URLSearchParams();
  if (group) query.set("consumerGroup", group);
  if (partition) query.set("partition", partition);
  if (offset !== undefined) query.set("offset", `${offset}`);
  if (waitMs > 0) query.set("wait", `${waitMs}`);
  return `jobs/${encodeURIComponent(queue)}/${encodeURIComponent(id)}${action}?${query}`;
}

/**
 * @param {JobRef} ref
 * @param {JobState} job
 * @returns {JobStatus}
 */
export function jobStatus({ queue, id }, job) {
  const {
    state,
    outcome,
    result,
    resultError,
    lastError,
    attempts = 0,
    failures = 0,
    nextRunAt,
    createdAt,
    partition,
    offset,
  } = job;
  return {
    id,
    queue,
    state,
    outcome: outcome ?? null,
    result: result ?? null,
    resultError: resultError ?? null,
    error: lastError ?? null,
    attempts,
    failures,
    nextRunAt: nextRunAt ? new Date(nextRunAt) : null,
    createdAt: createdAt ? new Date(createdAt) : null,
    partition: partition ?? null,
    offset: offset ?? null,
  };
}
