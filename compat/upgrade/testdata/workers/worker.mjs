// A worker for the previous release's package. rolling_workers_test.go describes its jobs.
import { createRequire } from "node:module";
import { Queen } from "../queen/client/node/src/index.js";

const pg = createRequire(import.meta.url)("pg"); // unlike import, it searches NODE_PATH
const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
const queen = new Queen();

queen.worker("node", { group: process.env.GROUP || undefined, concurrency: 2, leaseMs: 5000 }, async (job) => {
  if (job.payload.fail && job.attempt === 1) throw new Error("the first attempt fails");
  const client = await pool.connect();
  try {
    await client.query("BEGIN");
    await client.query("INSERT INTO public.effects VALUES ($1, $2, $3)", [job.queue, job.id, job.attempt]);
    if (job.payload.complete) await job.complete(client);
    await client.query("COMMIT");
  } catch (error) {
    await client.query("ROLLBACK");
    throw error;
  } finally {
    client.release();
  }
});

await queen.run();
await pool.end();
