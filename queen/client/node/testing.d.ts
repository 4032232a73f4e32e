import type { Headers, Id, Job, JobStatus, Queen } from "./index.js";

export interface JobFields {
  id?: Id;
  queue?: string;
  attempt?: number;
  lastAttempt?: boolean;
  key?: Id | Uint8Array;
  partition?: Id;
  headers?: Headers;
  signal?: AbortSignal;
}

export interface TestJob<Payload> extends Job<Payload> {
  /** The handler has called `complete`, which here runs no SQL. */
  readonly completed: boolean;
  /** What it has passed to `complete`. */
  readonly result: unknown;
}

/** Returns a job to pass to a handler. Its payload has been through JSON, like a real one. */
export function makeJob<Payload>(payload: Payload, fields?: JobFields): TestJob<Payload>;

export interface CapturedJob {
  queue: string;
  /** A timer may have none. */
  id: string | undefined;
  /** As a handler would get it. */
  payload: unknown;
  key: string | Buffer | null;
  partition: string;
  headers: Record<string, string | Buffer | null>;
  delayMs?: number;
  /** The name that was passed to `schedule`. The following fields are its options. */
  timer?: string;
  at?: Date;
  everyMs?: number;
  cron?: string;
  timeZone?: string;
}

export interface Capture {
  /** Lists what was pushed or scheduled, in order. It omits repeated ids, canceled timers and what was rolled back. */
  pushed(queue?: string): Promise<CapturedJob[]>;
  /**
   * Runs each waiting or retrying job once with its handler, one at a time, and then the jobs that those have pushed.
   * With `delayed`, the delayed jobs and timers that exist at the call fire first. Their jobs run after the waiting ones,
   * in the order of their due times, and those with `cron` last.
   * It rejects if a job fails without having thrown an `Outcome`. The next call runs that job again.
   */
  run(options?: { delayed?: boolean }): Promise<JobStatus[]>;
  /** Connects the client to its brokers again. */
  restore(): void;
}

/**
 * Keeps a client's jobs in memory, so that it needs no broker.
 *
 * `using` and `job.complete` need `database`: a pool or any other object of a supported library, through which the
 * capture asks PostgreSQL what was rolled back. The database does not need Queen's schema.
 */
export function capture(queen: Queen, options?: { database?: object }): Capture;
