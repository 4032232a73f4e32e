// Pushes and timers in the application's transaction.

import { fields, idText, schedule } from "./message.js";

/** @import { Connection, Outbox } from "../index.js" */

/**
 * @param {Connection} connection
 * @param {string} schema
 * @returns {Outbox}
 */
export function outbox(connection, schema) {
  return {
    async push(queue, payload, options = {}) {
      const sql = `SELECT "${schema}".push_bytes($1::text, $2::bytea, $3::text, $4::text, $5::bytea, $6::jsonb)`;
      await connection.query(sql, values(fields(queue, payload, options)));
    },
    async schedule(queue, name, payload, options) {
      const { when, repeats, rest } = schedule(options);
      if (repeats || when.timeZone)
        throw new TypeError("pass either delayMs or at; only queen.schedule can declare a repeating timer");
      const due = "coalesce($8::timestamptz, clock_timestamp() + $9::float8 * interval '1 millisecond')";
      const sql = `SELECT "${schema}".schedule_bytes($1::text, $7::text, $2::bytea, ${due}, $3::text, $4::text, $5::bytea, $6::jsonb)`;
      await connection.query(sql, [
        ...values(fields(queue, payload, rest)),
        idText(name),
        when.deliverAt ?? null,
        when.delayMs ?? null,
      ]);
    },
    async cancelTimer(queue, name) {
      const { rows } = await connection.query(`SELECT 1 WHERE "${schema}".cancel_timer($1::text, $2::text)`, [
        queue,
        idText(name),
      ]);
      return rows.length > 0;
    },
  };
}

/** @param {ReturnType<typeof fields>} message */
function values({ queue, payload, id, partition, key, headers }) {
  return [queue, payload, id, partition, key, JSON.stringify(headers)].map((value) => value ?? null);
}
