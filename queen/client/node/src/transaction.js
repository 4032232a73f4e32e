// Keeps a statement in the transaction that it was meant for.
//
// Several libraries go on running statements on a transaction that has ended, or whose ROLLBACK is already on its way.
// By then its connection may be in another request's transaction. So only the statement itself can check where it runs.

import { transactionDriver } from "./drivers.js";

/** @import { Connection } from "../index.js" */

// The transactions of one connection differ in their start. Unlike an id, it can be read in one that never writes.
const START = "extract(epoch FROM transaction_timestamp())::text";
// The number of the first binding that was made in this transaction. The setting ends with the transaction.
const SETTING = "queen.first_binding";
const FIRST_BINDING = `nullif(current_setting('${SETTING}', true), '')::bigint`;

let bindings = 0;
/** @type {WeakMap<object, Transaction>} */
const transactions = new WeakMap();

/**
 * Binds to the transaction that is open on a connection now. An object that stands for one transaction is bound once.
 * @param {Connection} connection
 */
export function transactionOf(connection) {
  const driver = transactionDriver(connection);
  const transaction = transactions.get(connection) ?? new Transaction(connection);
  if (!driver.isReusable?.(connection)) transactions.set(connection, transaction);
  return transaction;
}

export class Transaction {
  #connection;
  #driver;
  /** SQL that is true only in this transaction. */
  #condition = "true";

  /** @param {Connection} connection */
  constructor(connection) {
    this.#connection = connection;
    this.#driver = transactionDriver(connection);
    if (!this.#driver.endsWithTransaction) void this.#bind();
  }

  /**
   * A write does not wait for this, or a COMMIT could overtake one that lacks its await. Until the start is known, it
   * relies on the setting. That is not enough afterwards, because the rollback of a savepoint undoes a setting.
   */
  async #bind() {
    const number = ++bindings;
    this.#condition = `${FIRST_BINDING} <= ${number}`;
    const set = `set_config('${SETTING}', least(${FIRST_BINDING}, ${number})::text, true)`;
    try {
      const [row] = await this.#driver.query(this.#connection, `SELECT ${START} AS queen WHERE ${set} <> ''`, []);
      this.#condition = `${START} = '${firstValue(row).replace(/[^\d.]/g, "")}'`;
    } catch {
      // A write reports the cause. The application may yet recover, by rolling back to a savepoint.
      transactions.delete(this.#connection);
    }
  }

  /**
   * Runs a query that has an effect, and returns the first value of its result. In another transaction, or outside
   * any, it has no effect and this throws.
   * @param {(condition: string) => string} sql Returns rows if and only if the condition is true.
   * @param {object} [data] Becomes `($1::text::json)`. Users' data must not be in the text, which PostgreSQL logs.
   */
  async write(sql, data) {
    const [row] = await this.#driver.query(this.#connection, sql(this.#condition), data ? [JSON.stringify(data)] : []);
    if (row) return firstValue(row);
    throw new Error(
      "nothing was stored: this call needs an open transaction, and its transaction has ended or has not begun; " +
        `pass ${this.#driver.pass}`,
    );
  }
}

/**
 * The application's library may have renamed the column.
 * @param {unknown} row
 */
export function firstValue(row) {
  return String(Object.values(/** @type {object} */ (row))[0]);
}
