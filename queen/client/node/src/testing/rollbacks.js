// Tells which captured calls were rolled back, on a database without Queen's schema.

import { driverOf, transactionDriver } from "../drivers.js";
import { firstValue, transactionOf } from "../transaction.js";

/** @import { Connection } from "../../index.js" */

const CREATE_MARKS = `DO $$ BEGIN
  IF to_regclass('pg_temp.queen_capture') IS NULL THEN CREATE TEMP TABLE queen_capture (); END IF;
END $$`;

// Only a row shows the id of a savepoint's subtransaction. It has 32 bits, and follows that of its transaction.
const markIf = (/** @type {string} */ open) => `WITH mark AS (
  INSERT INTO pg_temp.queen_capture SELECT WHERE ${open} RETURNING xmin::text::bigint AS id)
  SELECT (txid_current() + ((id - txid_current()) & 4294967295))::text AS xid FROM mark`;

const ROLLED_BACK = `SELECT xid FROM json_array_elements_text($1::text::json) AS xid WHERE txid_status(xid::bigint) = 'aborted'`;

/**
 * Returns the id of the connection's innermost transaction or savepoint.
 * @param {Connection} connection
 */
export async function mark(connection, transaction = transactionOf(connection)) {
  await transactionDriver(connection).query(connection, CREATE_MARKS, []);
  return transaction.write(markIf);
}

/**
 * A transaction that is still open does not count, because a test may run inside one that it never commits.
 * @param {object | undefined} database
 * @param {(string | undefined)[]} xids
 * @returns {Promise<Set<string | undefined>>}
 */
export async function rolledBack(database, xids) {
  const known = xids.filter((xid) => xid !== undefined);
  if (known.length === 0) return new Set();
  return new Set((await driverOf(database).query(database, ROLLED_BACK, [JSON.stringify(known)])).map(firstValue));
}
