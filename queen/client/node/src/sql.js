// Pushes, timers and completions in the application's transaction.

import { transactionDriver } from "./drivers.js";
import { delayTimer } from "./message.js";
import { AlreadyCompleted, InProgress, LeaseLost } from "./outcomes.js";

/** @import { Connection } from "../index.js" */
/** @import { Encoded } from "./message.js" */
/** @import { Store } from "./sender.js" */
/** @import { Message } from "./wire.js" */

/** @type {Map<string, new (message: string, options: ErrorOptions) => Error>} */
const REFUSALS = new Map(Object.entries({ QJ001: LeaseLost, QJ002: AlreadyCompleted, QJ003: InProgress }));

/**
 * Each statement has one parameter, a JSON text, because the libraries convert other types in different ways.
 * @param {Connection} connection
 * @param {string} schema
 * @returns {Store<string, void>}
 */
export function sqlStore(connection, schema) {
  transactionDriver(connection);
  /**
   * @param {string} sql
   * @param {object} value
   */
  const query = (sql, value) => transactionDriver(connection).query(connection, sql, [JSON.stringify(value)]);
  // The casts to text are for Prisma, which cannot read void.
  const write = `SELECT CASE WHEN timer IS NULL
    THEN "${schema}".push_bytes(queue, decode(payload, 'base64'), id, partition, decode(key, 'base64'), headers)::text
    ELSE "${schema}".schedule_bytes(queue, timer, decode(payload, 'base64'),
      coalesce("deliverAt", clock_timestamp() + "delayMs" * interval '1 millisecond'), id, partition, decode(key, 'base64'), headers)::text
    END AS queen
    FROM json_to_recordset($1::text::json)
    AS m (queue text, timer text, payload text, id text, partition text, key text, headers jsonb, "deliverAt" timestamptz, "delayMs" float8)`;
  return {
    transactional: true,
    async push(messages) {
      await query(
        write,
        messages.map((message) =>
          row(message, message.delayMs === undefined ? undefined : delayTimer(message.id, message.partition)),
        ),
      );
      return messages.map(({ id }) => id);
    },
    async schedule(message, name, when) {
      await query(write, [{ ...row(message, name), ...when }]);
    },
    async cancelTimer(queue, timer) {
      const sql = `SELECT 1 AS queen FROM json_to_record($1::text::json) AS t (queue text, timer text) WHERE "${schema}".cancel_timer(queue, timer)`;
      return (await query(sql, { queue, timer })).length > 0;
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
  const args = [
    `'${leaseId.replace(/[^\w-]/g, "")}'::text`,
    `${BigInt(partitionId)}::bigint`,
    `${BigInt(offset)}::bigint`,
  ];
  // In hex, no character of the result means anything to PostgreSQL or to a library's templates.
  if (result !== undefined) args.push(`convert_from(decode('${Buffer.from(result).toString("hex")}', 'hex'), 'UTF8')`);
  await inOpenTransaction(connection, `SELECT "${schema}".complete(${args.join(", ")})::text AS queen`);
}

/**
 * Runs a statement of `complete`, which can have no parameters.
 *
 * SAVEPOINT fails outside a transaction, where the job would be completed apart from its effect. One query holds both
 * statements, so that a COMMIT or ROLLBACK cannot come between them if the handler omits await.
 * @param {Connection} connection
 * @param {string} sql
 */
export async function inOpenTransaction(connection, sql) {
  const driver = transactionDriver(connection);
  try {
    await driver.query(connection, driver.endsWithTransaction ? sql : `SAVEPOINT queen_complete; ${sql}`, []);
  } catch (cause) {
    const error = /** @type {NodeJS.ErrnoException} */ (cause);
    const state = String(driver.sqlState?.(error) ?? error.code);
    if (state === "25P01") throw new Error(`complete needs an open transaction; pass ${driver.pass}`, { cause });
    const Refusal = REFUSALS.get(state);
    throw Refusal ? new Refusal(error.message, { cause }) : cause;
  }
}
