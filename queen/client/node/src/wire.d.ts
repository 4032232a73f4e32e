// The JSON of the HTTP API, as far as this package reads it.

import type { JobStatus, Timer } from "../index.js";

export type Status = "completed" | "failed" | "retry" | "postpone" | "dlq";

export interface Place {
  partitionId: string;
  offset: number;
}

export interface Message extends Place {
  transactionId: string | null;
  transactionIdBase64?: string;
  data?: unknown;
  dataBase64?: string;
  key: string | null;
  keyBase64?: string;
  headers: { key?: string; keyBase64?: string; value?: string | null; valueBase64?: string }[] | null;
  queue: string;
  partition: string;
  leaseId: string;
  consumerGroup: string;
  createdAt: string;
  deliveryCount: number;
  expiredLeases?: number;
  lastAttempt?: boolean;
}

export interface Ack {
  status: Status;
  error?: string;
  delayMs?: number;
  receipt?: true;
  /** As JSON text. */
  result?: string;
}

export interface Batch {
  queue?: string;
  consumerGroup?: string;
  missing?: string[];
  leaseId: string;
  messages: Message[];
  unordered?: boolean;
  cumulativeAck?: boolean;
  lastDelivery?: boolean;
  startWithinMs?: number;
  warning?: string;
  acknowledgments?: Result[];
}

export interface Extension {
  renewed: number;
  canceled?: Place[];
  completed?: Place[];
}

/** An error response, or the result of one item of a push or an ack. */
export interface Result {
  error?: string;
  code?: string;
  warning?: string;
  pendingTimer?: boolean;
  items?: Result[];
  success?: boolean;
  canceled?: boolean;
  noReceipt?: boolean;
  status?: string;
  transaction_id?: string | null;
  partition?: string;
  offset?: number | null;
}

export interface TimerResult {
  status: Timer["status"];
  deliverAt: string;
  warning?: string;
}

export interface PendingTimer {
  found: boolean;
  timerKey: string;
  partition?: string | null;
  warning?: "duplicate";
  deliverAt?: string;
  lastError?: string | null;
}

export interface IdSearch {
  matches: { stored: boolean; partition: string }[];
  timedOut?: boolean;
}

export interface JobState {
  state: JobStatus["state"];
  outcome?: JobStatus["outcome"];
  result?: unknown;
  resultError?: string;
  lastError?: string | null;
  attempts?: number;
  failures?: number;
  nextRunAt?: string | null;
  createdAt?: string | null;
  partition?: string;
  offset?: number;
}
