// index.d.ts documents these names.
export { BatchError, BrokerError, OutcomeUnknown, QueenError, Unreachable } from "./errors.js";
export {
  AlreadyCompleted,
  DeadLetter,
  InProgress,
  LeaseLost,
  Outcome,
  Postpone,
  RetryAfter,
  Snooze,
} from "./outcomes.js";
export { Queen } from "./queen.js";
