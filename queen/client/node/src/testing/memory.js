// The backend of a captured client, which keeps its jobs in memory.

import { randomUUID } from "node:crypto";
import { transactionDriver } from "../drivers.js";
import { transactionOf } from "../transaction.js";
import { inSeveralPartitions, jobStatus } from "../job-control.js";
import { DEFAULT_GROUP, delayTimer } from "../message.js";
import { mark, rolledBack } from "./rollbacks.js";

/** @import { Connection } from "../../index.js" */
/** @import { Transaction } from "../transaction.js" */
/** @import { JobRef } from "../job-control.js" */
/** @import { Encoded, When } from "../message.js" */
/** @import { Backend } from "../queen.js" */
/** @import { Identified } from "../sender.js" */
/** @import { JobState } from "../wire.js" */

/**
 * @typedef {object} Entry One captured call. Without a message, it cancels a timer.
 * @property {string} queue
 * @property {Encoded} [message]
 * @property {string} [timer]
 * @property {When} [when] The options of `schedule`.
 * @property {number} [dueAt] When a timer is due, unless it has `cron`.
 * @property {number} [fired] Its position among the jobs of timers, from 1.
 * @property {string} [xid] Its transaction.
 */
/** @typedef {Entry & { message: Encoded }} StoredJob */

export class Memory {
  /** @type {Entry[]} */
  #entries = [];
  /** @type {Map<Entry, Map<string, JobState>>} By group. */
  #states = new Map();
  #firings = 0;
  #database;

  /** @param {object | undefined} database */
  constructor(database) {
    this.#database = database;
  }

  /** Returns the jobs and timers that a broker would have. */
  async jobs(database = this.#database) {
    const entries = [...this.#entries];
    const undone = await rolledBack(
      database,
      entries.map(({ xid }) => xid),
    );
    /** @type {StoredJob[]} */
    let jobs = [];
    for (const entry of entries.filter(({ xid }) => !undone.has(xid))) {
      const { queue, message, timer } = entry;
      const sameId = (/** @type {StoredJob} */ job) =>
        message !== undefined && !repeats(entry) && !repeats(job) && isSame(job.message, message);
      if (isDelayedJob(entry) && jobs.some(sameId)) continue; // a duplicate
      // Any other timer replaces the pending one of its name. A push makes a pending timer with its id a duplicate.
      jobs = jobs.filter(
        (job) =>
          !(this.isPending(job) && (timer === undefined ? sameId(job) : job.queue === queue && job.timer === timer)),
      );
      if (message && !jobs.some(sameId)) jobs.push(/** @type {StoredJob} */ (entry));
    }
    return jobs;
  }

  /** @param {Entry} entry */
  isPending(entry) {
    return entry.timer !== undefined && !entry.fired;
  }

  /** Fires each pending timer once, in the order of their due times. A repeating timer stays pending. */
  async fireTimers() {
    const timers = (await this.jobs()).filter((job) => this.isPending(job));
    for (const timer of timers.sort((a, b) => (a.dueAt ?? Number.MAX_VALUE) - (b.dueAt ?? Number.MAX_VALUE))) {
      const job = repeats(timer) ? this.#push({ ...timer.message, id: timer.message.id ?? randomUUID() }) : timer;
      job.fired = ++this.#firings;
    }
  }

  /**
   * Returns the states of a job by group.
   * @param {Entry} entry
   */
  statesOf(entry) {
    const states = this.#states.get(entry) ?? new Map();
    this.#states.set(entry, states);
    return /** @type {Map<string, JobState>} */ (states);
  }

  /**
   * @param {Entry} entry
   * @returns {JobState}
   */
  stateOf(entry, group = DEFAULT_GROUP) {
    return this.#states.get(entry)?.get(group) ?? { state: this.isPending(entry) ? "delayed" : "waiting" };
  }

  needDatabase() {
    if (!this.#database)
      throw new TypeError(
        "to see a rollback, the capture needs your database; pass it as in capture(queen, { database: pool })",
      );
  }

  /** @returns {Backend} */
  backend() {
    return {
      producer: {
        transactional: false,
        declare: async () => true,
        push: async (messages) => {
          const jobs = await this.jobs();
          return messages.map((message) => {
            const { id, partition = "Default", delayMs } = message;
            const duplicate = jobs.some((job) => isSame(job.message, message) && (delayMs || !this.isPending(job)));
            jobs.push(this.#push(message));
            return delayMs
              ? { id, partition: null, offset: null, duplicate }
              : { id, partition, offset: this.#entries.length - 1, duplicate };
          });
        },
        schedule: async (message, timer, when) => {
          const status = (await this.#hasTimer(message.queue, timer)) ? "rescheduled" : "scheduled";
          return { status, dueAt: new Date(this.#schedule(message, timer, when) ?? Date.now()) };
        },
        cancelTimer: (queue, timer) => this.#cancelTimer(queue, timer),
      },
      storeIn: (connection) => {
        transactionDriver(connection);
        this.needDatabase();
        const transaction = transactionOf(connection);
        return {
          transactional: true,
          push: async (messages) => {
            const xid = await mark(connection, transaction);
            return messages.map((message) => this.#push(message, xid).message.id);
          },
          schedule: async (message, timer, when) => {
            this.#schedule(message, timer, when, await mark(connection, transaction));
          },
          cancelTimer: (queue, timer) => this.#cancelTimer(queue, timer, connection, transaction),
        };
      },
      control: {
        job: async (ref) => {
          const job = await this.#find(ref);
          return job ? jobStatus(ref, this.stateOf(job, ref.group)) : null;
        },
        cancel: async (ref) =>
          (await this.#cancelTimer(
            ref.queue,
            delayTimer(ref.id, (await this.#find(ref))?.message.partition ?? ref.partition),
          )) || this.#change(ref, ["waiting", "retrying"], { state: "finished", outcome: "canceled" }),
        retry: (ref) => this.#change(ref, ["retrying", "dead"], { state: "retrying" }),
      },
      brokersOfRun() {
        throw new Error("this client is captured, so it has no broker; call the capture's run, or its restore first");
      },
    };
  }

  /**
   * @param {Identified} message
   * @param {string} [xid]
   */
  #push(message, xid) {
    /** @type {Entry & { message: Identified }} */
    const entry = {
      queue: message.queue,
      message,
      timer: message.delayMs ? delayTimer(message.id, message.partition) : undefined,
      dueAt: dueAt(message),
      xid,
    };
    this.#entries.push(entry);
    return entry;
  }

  /**
   * Returns when the timer is due.
   * @param {Encoded} message
   * @param {string} timer
   * @param {When} when
   * @param {string} [xid]
   */
  #schedule(message, timer, when, xid) {
    const entry = { queue: message.queue, message, timer, when, dueAt: dueAt(when), xid };
    this.#entries.push(entry);
    return entry.dueAt;
  }

  /**
   * @param {string} queue
   * @param {string} timer
   * @param {Connection} [connection]
   */
  async #hasTimer(queue, timer, connection) {
    return (await this.jobs(connection)).some(
      (job) => job.queue === queue && job.timer === timer && this.isPending(job),
    );
  }

  /**
   * @param {string} queue
   * @param {string} timer
   * @param {Connection} [connection]
   * @param {Transaction} [transaction] Of that connection.
   */
  async #cancelTimer(queue, timer, connection, transaction) {
    if (!(await this.#hasTimer(queue, timer, connection))) return false;
    const xid = connection && (await mark(connection, transaction));
    this.#entries.push({ queue, timer, xid });
    return true;
  }

  /** @param {JobRef} ref */
  async #find({ queue, id, partition }) {
    const jobs = (await this.jobs()).filter((job) => !this.isPending(job) || isDelayedJob(job));
    const found = jobs.filter(({ message }) =>
      isSame(message, { queue, id, partition: partition ?? message.partition }),
    );
    if (found.length > 1) throw inSeveralPartitions(id);
    return found.at(0);
  }

  /**
   * @param {JobRef} ref
   * @param {JobState["state"][]} from
   * @param {JobState} to
   */
  async #change(ref, from, to) {
    const job = await this.#find(ref);
    if (!job || !from.includes(this.stateOf(job, ref.group).state)) return false;
    this.statesOf(job).set(ref.group ?? DEFAULT_GROUP, { ...this.stateOf(job, ref.group), ...to });
    return true;
  }
}

/** @param {Entry} entry */
function repeats({ when }) {
  return Boolean(when?.every || when?.cron);
}

/** @param {Partial<When>} when */
function dueAt({ deliverAt, delayMs, every, cron }) {
  if (cron) return undefined;
  return deliverAt ? Date.parse(deliverAt) : Date.now() + (delayMs ?? parseInt(every ?? "0"));
}

/**
 * Reports whether one message is a duplicate of another.
 * @param {Pick<Encoded, "queue" | "id" | "partition">} a
 * @param {Pick<Encoded, "queue" | "id" | "partition">} b
 */
function isSame(a, b) {
  return (
    a.queue === b.queue &&
    a.id !== undefined &&
    a.id === b.id &&
    (a.partition ?? "Default") === (b.partition ?? "Default")
  );
}

/** @param {Entry} entry */
function isDelayedJob({ message, timer }) {
  return message?.id !== undefined && timer === delayTimer(message.id, message.partition);
}
