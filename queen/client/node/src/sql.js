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

// Outside a transaction, a statement without parameters begins its own, and so has the same start time.
const IN_TRANSACTION = "statement_timestamp() <> transaction_timestamp()";

/**
 * Runs a query that has an effect, and returns the first value of its result. Outside a transaction, it has no effect and this throws.
 *
 * Several libraries go on running statements on a transaction that has ended, or whose ROLLBACK is already on its way. So only
 * the statement itself can check that.
 * @param {Connection} connection
 * @param {(condition: string) => string} sql Has no parameters, and returns rows if and only if the condition is true.
 */
export async function whileOpen(connection, sql) {
  const driver = transactionDriver(connection);
  const [row] = await driver.query(connection, sql(IN_TRANSACTION), []);
  if (!row)
    throw new Error(`nothing was stored, because the transaction has ended or has not begun; pass ${driver.pass}`);
  return String(Object.values(row)[0]); // the application's library may have renamed the column
}

/**
 * In base64, no character of the value means anything to PostgreSQL or to a library's templates.
 * @param {object} value
 */
function jsonLiteral(value) {
  return `convert_from(decode('${Buffer.from(JSON.stringify(value)).toString("base64")}', 'base64'), 'UTF8')::json`;
}

/**
 * @param {Connection} connection
 * @param {string} schema
 * @returns {Store<string, void>}
 */
export function sqlStore(connection, schema) {
  transactionDriver(connection);
  // The casts to text are for Prisma, which cannot read void.
  const write = (/** @type {object[]} */ rows) =>
    whileOpen(
      connection,
      (open) => `SELECT CASE WHEN timer IS NULL
    THEN "${schema}".push_bytes(queue, decode(payload, 'base64'), id, partition, decode(key, 'base64'), headers)::text
    ELSE "${schema}".schedule_bytes(queue, timer, decode(payload, 'base64'),
      coalesce("deliverAt", clock_timestamp() + "delayMs" * interval '1 millisecond'), id, partition, decode(key, 'base64'), headers)::text
    END AS queen
    FROM json_to_recordset(${jsonLiteral(rows)})
    AS m (queue text, timer text, payload text, id text, partition text, key text, headers jsonb, "deliverAt" timestamptz, "delayMs" float8)
    WHERE ${open}`,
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
      const canceled = await whileOpen(
        connection,
        (open) => `SELECT "${schema}".cancel_timer(queue, timer)::text AS queen
          FROM json_to_record(${jsonLiteral({ queue, timer })}) AS t (queue text, timer text) WHERE ${open}`,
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
