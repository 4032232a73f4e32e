/// <reference types="node" />
import type { ConnectionOptions } from "node:tls";

export interface QueenOptions {
  /**
   * The brokers. A failed request is repeated at the next. A string may list several with commas, and a URL may have a
   * login. Without this option the client reads the variables QUEEN_URL, QUEEN_USER, QUEEN_PASSWORD, QUEEN_PASSWORD_FILE
   * and QUEEN_CA, and the default is http://127.0.0.1:6632.
   */
  urls?: string | readonly string[];
  login?: { user: string; password: string };
  /** A bearer token, or a function that returns the current one for each request. */
  token?: string | (() => string | Promise<string>);
  /** Such as `ca`, `cert` and `key`. With it, every URL uses HTTPS. */
  tls?: ConnectionOptions;
  /** The brokers' `--database-schema`, for `using` and `job.complete`. Default: "queen". */
  schema?: string;
  /** The limit of one request. Default: 1 minute. */
  timeoutMs?: number;
  /** How long a push, a timer or a declaration is retried. Keep it below the deduplication window. Default: 2 minutes. */
  retryForMs?: number;
  /** Receives failed jobs, lost leases and failed requests. Default: `console`. */
  logger?: { warn(message: string): void; error(message: string): void };
  /** Converts the values of payloads and results that JSON lacks. */
  encode?: Encode;
  /** Runs around each handler. */
  jobHook?: JobHook;
  /** Runs around each message of `push`, `pushMany` and `schedule`, also in a transaction. */
  pushHook?: PushHook;
}

/** A replacer, as for `JSON.stringify`. It returns the other values unchanged. */
export type Encode = (this: unknown, key: string, value: unknown) => unknown;

/** `next` runs the handler. The hook may throw an error of its own, but can change neither a result nor a failure into a success. */
export type JobHook = (job: Job, next: () => Promise<unknown>) => unknown;

/** `next` stores the message. The hooks of one `pushMany` run side by side, and the messages are sent once all have called it. */
export type PushHook = (message: OutgoingMessage, next: () => Promise<unknown>) => unknown;

export interface OutgoingMessage {
  readonly queue: string;
  readonly payload: unknown;
  /** Only a timer may have none. */
  id: string | undefined;
  readonly key: string | Uint8Array | undefined;
  readonly partition: string | undefined;
  readonly delayMs?: number;
  /** A copy, which the hook may change before it calls `next`. */
  headers: Headers;
}

export interface WorkerOptions {
  /** How many of its jobs run at once, up to 10,000. Default: the `concurrency` of `run`, or else 1. */
  concurrency?: number;
  /** When a job's signal aborts, and the job fails. Default: never. */
  timeoutMs?: number;
  /** The consumer group, whose workers share the jobs. */
  group?: string;
  /** Which jobs of a new group run in sequence. By default the queue decides. */
  order?: "partition" | "key" | "none";
  /** How long the jobs of a dead worker wait. It limits only how long a handler may block the event loop. Default: 30 seconds. */
  leaseMs?: number;
  /** How long running jobs may go on after a stop, before their signals abort. Default: 30 seconds. */
  shutdownTimeoutMs?: number;
  /**
   * How long a handler may go on after its signal has aborted. Its job then fails without it. Default: 30 seconds,
   * but 2 seconds after the shutdown timeout, and the job is then postponed.
   */
  cancelTimeoutMs?: number;
  /** The queue leaves the run when it has had no job for this long. The run ends when none is left. Default: never. */
  idleTimeoutMs?: number;
}

export interface RunOptions {
  /** Runs only these queues. A free handler takes from the first that has a job. By default all queues take turns. */
  queues?: readonly string[];
  /** How many jobs of all queues run at once, up to 10,000. By default only the handlers' own limits apply. */
  concurrency?: number;
  /** Stops the run, instead of the process's signals. */
  signal?: AbortSignal;
}

export type Id = string | number | bigint;

/** Numbers and booleans are stored as text. */
export type Headers = Record<string, string | number | bigint | boolean | null | undefined>;

export interface PushOptions {
  /** The queue stores an id once within its deduplication window. By default it is from dedupSource, or random. */
  id?: Id;
  /** In a queue with `order=key`, the jobs of a key run in sequence. */
  key?: Id | Uint8Array;
  partition?: Id;
  headers?: Headers;
}

export interface Delay {
  /** The job waits this long in a timer. A second push of its id meanwhile replaces it. */
  delayMs?: number;
}

/** A job to push. The payload is stored as JSON, unless it is a `Uint8Array`. */
export interface Message extends PushOptions {
  queue: string;
  payload: unknown;
}

export interface Pushed {
  id: string;
  partition: string;
  offset: number;
  /** The id was already stored, perhaps by a retry of the same call. */
  duplicate: boolean;
}

/** A job that waits for its delay. */
export interface Delayed {
  id: string;
  partition: null;
  offset: null;
  duplicate: boolean;
}

export interface JobOptions {
  /** The consumer group. Each has its own state and result. */
  group?: string;
  /** Needed only if several partitions have the id. */
  partition?: Id;
}

/** A job as one consumer group sees it. */
export interface JobStatus<Result = unknown> {
  queue: string;
  id: string;
  state: "delayed" | "waiting" | "running" | "retrying" | "held" | "finished" | "dead";
  /** Why it is finished, such as "completed" or "canceled". */
  outcome: string | null;
  /** What the handler of a completed job has returned. */
  result: Result | null;
  /** Why the return value of a completed job could not be stored. */
  resultError: string | null;
  /** The last error. */
  error: string | null;
  /** Its deliveries, until it is finished. */
  attempts: number;
  failures: number;
  /** When a delayed or retrying job is due. */
  nextRunAt: Date | null;
  createdAt: Date | null;
  partition: string | null;
  offset: number | null;
}

export type Due = { delayMs: number } | { at: Date };
export type Repeat = { everyMs: number } | { cron: string; timeZone?: string };

export interface Timer {
  status: "scheduled" | "rescheduled" | "unchanged";
  dueAt: Date;
}

/**
 * An open transaction of node-postgres (its client), postgres.js, Knex, Kysely, Drizzle, Prisma, Sequelize, TypeORM or
 * pg-promise. A pool, a top-level database object or anything else is a `TypeError`.
 */
export type Connection = object;

export interface Job<Payload = unknown> {
  readonly id: string;
  /** The parsed JSON, or a `Buffer` if the payload is not JSON. An integer beyond `Number.MAX_SAFE_INTEGER` is a `bigint`. */
  readonly payload: Payload;
  /** The number of this delivery, from 1. */
  readonly attempt: number;
  /** If this attempt fails, the job is not retried. */
  readonly lastAttempt: boolean;
  readonly queue: string;
  readonly partition: string;
  readonly offset: number;
  readonly key: string | Buffer | null;
  readonly headers: Record<string, string | Buffer | null>;
  readonly createdAt: Date;
  /** Aborts after a timeout, a lost lease, a cancellation or the shutdown timeout. Return or throw soon then. That does not complete the job. */
  readonly signal: AbortSignal;
  /**
   * Completes the job in the connection's open transaction. Of all its attempts, at most one commits that.
   * Rejects with `LeaseLost`, `AlreadyCompleted` or `InProgress`; roll back and throw it again.
   * If the handler returns and that transaction has not committed, the job fails.
   * `result` is stored by the same commit, and the handler's return value is ignored.
   */
  complete(connection: Connection, options?: { result?: unknown }): Promise<void>;
}

/**
 * Completes its job by returning, and fails it by throwing. An `Outcome` chooses something else.
 * A return value of up to 64 KiB of JSON is the job's result. With any other value, the job is completed without one.
 */
export type Handler<Payload = unknown> = (job: Job<Payload>) => unknown;

/**
 * Writes that take effect if and only if the connection's transaction commits. Errors are the driver's own.
 * A push returns only the id, because a broker stores and deduplicates the job after the commit.
 */
export interface Outbox {
  push(queue: string, payload: unknown, options?: PushOptions & Delay): Promise<string>;
  pushMany(messages: Iterable<Message & Delay>): Promise<string[]>;
  schedule(queue: string, name: Id, payload: unknown, options: Due & PushOptions): Promise<void>;
  cancelTimer(queue: string, name: Id): Promise<boolean>;
}

/** A client of one cluster. It connects at its first request, and its idle connections keep no process alive. */
export class Queen {
  constructor(options?: QueenOptions);
  /**
   * Creates a job queue, and returns whether it is new.
   * A queue that a first push created is converted. One that was set up as something else is a `BrokerError`.
   * The options have the names and units of the manual, as in `{ order: "key", retryDelay: "30s" }`.
   */
  declare(queue: string, options?: Record<string, unknown>): Promise<boolean>;
  /** Stores a job, and resolves once PostgreSQL has committed it. */
  push(queue: string, payload: unknown, options?: PushOptions & { delayMs?: undefined }): Promise<Pushed>;
  push(queue: string, payload: unknown, options: PushOptions & Delay): Promise<Pushed | Delayed>;
  /** Stores jobs in order, with few requests. If some fail, a `BatchError` tells which. */
  pushMany(messages: Iterable<Message & { delayMs?: undefined }>): Promise<Pushed[]>;
  pushMany(messages: Iterable<Message & Delay>): Promise<(Pushed | Delayed)[]>;
  /** Pushes a job later. Replaces the queue's pending timer of that name; repeating the call for a repeating timer changes nothing. */
  schedule(queue: string, name: Id, payload: unknown, options: (Due | Repeat) & PushOptions): Promise<Timer>;
  /** Returns whether the timer was pending. After a retry, `false` may be due to the first attempt. */
  cancelTimer(queue: string, name: Id): Promise<boolean>;
  /**
   * Returns the state of a job, or null if no job has the id.
   * With `waitMs`, it resolves once the job is finished or dead, or after that time with its state then.
   */
  job<Result = unknown>(
    queue: string,
    id: Id,
    options?: JobOptions & { waitMs?: number },
  ): Promise<JobStatus<Result> | null>;
  /**
   * Makes a group skip a job, and returns whether that changed it. A delayed job is deleted, for all groups.
   * After a retry of the request, `false` may be due to its first attempt.
   */
  cancel(queue: string, id: Id, options?: JobOptions): Promise<boolean>;
  /** Runs a retrying, held or dead job now, and returns whether it was in one of these states. */
  retry(queue: string, id: Id, options?: JobOptions): Promise<boolean>;
  /** Pushes and schedules in the application's transaction, on Queen's database. */
  using(connection: Connection): Outbox;
  /** Registers the handler of a queue's jobs. */
  worker<Payload = unknown>(queue: string, handler: Handler<Payload>): this;
  worker<Payload = unknown>(queue: string, options: WorkerOptions, handler: Handler<Payload>): this;
  /**
   * Runs the handlers in one pool until it is stopped. Then it returns the unstarted jobs, and waits for the others and their acks.
   *
   * By default, the process's signals stop it, and the process exits 5 seconds after it has resolved, even if a
   * connection is still open. With `signal`, only that stops it, and the process is left alone.
   *
   * While no broker is available, the workers log and retry. An error that a retry cannot fix, such as a refused
   * login, stops them in the same way and is thrown.
   */
  run(options?: RunOptions): Promise<void>;
}

/** A request has failed. */
export class QueenError extends Error {}
/** A broker, or a proxy before it, has refused a request. */
export class BrokerError extends QueenError {
  readonly status: number;
  /** Stable, unlike the message. It is empty if the response did not come from a broker. */
  readonly code: string;
}
/** No response has arrived. A producer throws this only if no attempt was sent. */
export class Unreachable extends QueenError {}
/** The request may have taken effect. Repeat it, with this `id` if it has one. */
export class OutcomeUnknown extends QueenError {
  readonly id: string | undefined;
}
/** Some messages of `pushMany` have failed. */
export class BatchError extends QueenError {
  readonly results: (Pushed | Delayed | QueenError)[];
}

/** The base of the errors with which a handler chooses the job's outcome. Let them propagate. */
export class Outcome extends Error {}
/** Dead-letters the job at once, because a retry cannot help. */
export class DeadLetter extends Outcome {}
/** Fails the job, and retries it after this delay instead of the queue's. */
export class RetryAfter extends Outcome {
  constructor(delayMs: number, message?: string, options?: { cause?: unknown });
}
/** Runs the job again after a delay, without a failure. This run counts towards the queue's `maxDeliveries`. */
export class Snooze extends Outcome {
  constructor(delayMs: number);
}
/** Like `Snooze`, but this run does not count. So nothing limits how often a job is postponed. */
export class Postpone extends Snooze {}
/** The job was canceled, or may already be running at another worker. */
export class LeaseLost extends Outcome {}
/** Another attempt of the job has committed. */
export class AlreadyCompleted extends Outcome {}
/** Another attempt has completed the job in a transaction that is still open. */
export class InProgress extends Outcome {}
