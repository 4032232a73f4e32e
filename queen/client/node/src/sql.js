// Pushes, timers and completions in the application's transaction.

import { driverOf } from "./drivers.js";
import { delayTimer } from "./message.js";
import { AlreadyCompleted, InProgress, LeaseLost } from "./outcomes.js";
import { transactionOf } from "./transaction.js";

/** @import { Connection } from "../index.js" */
/** @import { Encoded } from "./message.js" */
/** @import { Store } from "./sender.js" */
/** @import { Message } from "./wire.js" */

/** @type {Map<string, new (message: string, options: ErrorOptions) => Error>} */
const REFUSALS = new Map(Object.entries({ QJ001: LeaseLost, QJ002: AlreadyCompleted, QJ003: InProgress }));

/**
 * @param {Connection} connection
 * @param {string} schema
 * @returns {Store<string, void>}
 */
export function sqlStore(connection, schema) {
  const transaction = transactionOf(connection);
  // The casts to text are for Prisma, which cannot read void.
  const write = (/** @type {object[]} */ rows) =>
    transaction.write(
      (open) => `SELECT CASE WHEN timer IS NULL
    THEN "${schema}".push_bytes(queue, decode(payload, 'base64'), id, partition, decode(key, 'base64'), headers)::text
    ELSE "${schema}".schedule_bytes(queue, timer, decode(payload, 'base64'),
      coalesce("deliverAt", clock_timestamp() + "delayMs" * interval '1 millisecond'), id, partition, decode(key, 'base64'), headers)::text
    END AS queen
    FROM json_to_recordset($1::text::json)
    AS m (queue text, timer text, payload text, id text, partition text, key text, headers jsonb, "deliverAt" timestamptz, "delayMs" float8)
    WHERE ${open}`,
      rows,
    );
  return {
    transactional: true,
    async push(messages) {
      if (messages.length === 0) return [];
      await write(
        messages.map((message) =>
          row(message, message.delayMs === undefined ? undefined : delayTimer(message.id, message.partition)),
        ),
      );
      return messages.map(({ id }) => id);
    },
    async schedule(message, name, when) {
      await write([{ ...row(message, name), ...when }]);
    },
    async cancelTimer(queue, timer) {
      const canceled = await transaction.write(
        (open) => `SELECT "${schema}".cancel_timer(queue, timer)::text AS queen
          FROM json_to_record($1::text::json) AS t (queue text, timer text) WHERE ${open}`,
        { queue, timer },
      );
      return canceled === "true";
    },
  };
}

/**
 * @param {Encoded} message
 * @param {string | undefined} timer
 */
function row({ payload, key, ...text }, timer) {
  return { ...text, timer, payload: payload.toString("base64"), key: key?.toString("base64") };
}

/**
 * @param {string} schema
 * @param {Connection} connection
 * @param {Message} message
 * @param {string | undefined} result as JSON text
 */
export async function completeIn(schema, connection, { leaseId, partitionId, offset }, result) {
  const args = result === undefined ? "lease, partition, place" : "lease, partition, place, result";
  const transaction = transactionOf(connection);
  try {
    await transaction.write(
      (open) => `SELECT "${schema}".complete(${args})::text AS queen FROM json_to_record($1::text::json)
        AS c (lease text, partition bigint, place bigint, result text) WHERE ${open}`,
      { lease: leaseId, partition: `${partitionId}`, place: `${offset}`, result },
    );
  } catch (cause) {
    const error = /** @type {NodeJS.ErrnoException} */ (cause);
    const Refusal = REFUSALS.get(String(driverOf(connection).sqlState?.(error) ?? error.code));
    throw Refusal ? new Refusal(error.message, { cause }) : cause;
  }
}
