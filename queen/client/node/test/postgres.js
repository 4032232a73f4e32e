// The application's side of the broker's database.
import { createRequire } from "node:module";
import { database } from "./broker.js";

export const require = createRequire(import.meta.url); // unlike import, this looks in NODE_PATH
const pg = require("pg");
export const pool = new pg.Pool({ connectionString: database, allowExitOnIdle: true }).on("error", () => {});

export async function transaction(work, end = "COMMIT", from = pool) {
  const connection = await from.connect();
  try {
    await connection.query("BEGIN");
    return await work(connection);
  } finally {
    await connection.query(end); // after an error, COMMIT rolls back
    connection.release();
  }
}
