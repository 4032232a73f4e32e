// The JSON of the HTTP API, as far as this package reads it.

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
}

export interface Batch {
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
  items?: Result[];
  success?: boolean;
  canceled?: boolean;
  noReceipt?: boolean;
  status?: string;
  partition?: string;
  offset?: number | null;
}
