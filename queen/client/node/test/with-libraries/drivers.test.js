// The same tests for each database library. NODE_PATH must have the packages of ../libraries/package.json.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { capture } from "queen-client/testing";
import { api, client, database, gate, newQueue, take } from "../broker.js";
import { pool, require, transaction } from "../postgres.js";
import { project } from "./project.js";

function prismaClient(t) {
  const dir = project(t);
  const schema =
    'generator client {\n provider = "prisma-client-js"\n output = "./client"\n}\ndatasource db {\n provider = "postgresql"\n}\n';
  writeFileSync(join(dir, "schema.prisma"), schema);
  // Generating a client needs no engine. The variables keep Prisma from downloading one, and from looking for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: "1" };
  execFileSync(process.execPath, [join(dir, "node_modules/prisma/build/index.js"), "generate"], { cwd: dir, env });
  const adapter = new (require("@prisma/adapter-pg").PrismaPg)({ connectionString: database });
  return new (require(join(dir, "client")).PrismaClient)({ adapter });
}

function postgresJs(options) {
  const library = require("postgres");
  return (library.default ?? library)(database, options);
}

const typeOrm = () => new (require("typeorm").DataSource)({ type: "postgres", url: database }).initialize();

// Each returns the top-level object, a function that runs a transaction, one that closes the connections, and any
// other objects that are no transaction.
const libraries = {
  "node-postgres": () => [
    pool,
    (work) => transaction((tx) => work(tx).catch((error) => tx.query("ROLLBACK").then(() => Promise.reject(error)))),
    () => {},
  ],
  "postgres.js": () => {
    const sql = postgresJs({ transform: { column: (name) => name.toUpperCase() } });
    return [sql, (work) => sql.begin(work), () => sql.end()];
  },
  Knex: () => {
    const db = require("knex")({ client: "pg", connection: { connectionString: database } });
    return [db, (work) => db.transaction(work), () => db.destroy()];
  },
  Kysely: () => {
    const { CamelCasePlugin, Kysely, PostgresDialect } = require("kysely");
    const dialect = new PostgresDialect({ pool: new (require("pg").Pool)({ connectionString: database }) });
    const db = new Kysely({ dialect, plugins: [new CamelCasePlugin()] });
    return [db, (work) => db.transaction().execute(work), () => db.destroy()];
  },
  "Drizzle on node-postgres": () => {
    const db = require("drizzle-orm/node-postgres").drizzle(database);
    return [db, (work) => db.transaction(work), () => db.$client.end()];
  },
  "Drizzle on postgres.js, nested": () => {
    const db = require("drizzle-orm/postgres-js").drizzle(postgresJs());
    return [db, (work) => db.transaction((tx) => tx.transaction(work)), () => db.$client.end()];
  },
  Prisma: (t) => {
    const db = prismaClient(t);
    const limits = { timeout: 120_000, maxWait: 120_000 };
    return [db, (work) => db.$transaction(work, limits), () => db.$disconnect(), db.$extends({})];
  },
  Sequelize: () => {
    const db = new (require("sequelize").Sequelize)(database, { logging: false });
    return [db, (work) => db.transaction(work), () => db.close()];
  },
  TypeORM: async () => {
    const db = await typeOrm();
    return [db, (work) => db.transaction(work), () => db.destroy(), db.manager, db.createQueryRunner()];
  },
  "TypeORM's QueryRunner": async () => {
    const db = await typeOrm();
    return [db, (work) => db.transaction((manager) => work(manager.queryRunner)), () => db.destroy()];
  },
  "pg-promise": async () => {
    const db = require("pg-promise")()(database);
    return [
      db,
      (work) => db.tx(work),
      () => db.$pool.end(),
      await db.task((task) => ({ task })).then(({ task }) => task),
    ];
  },
};

const ROLLBACK = new Error("rolled back");
const text = "100% $1 ? :name ${a} ' \\ é";

for (const [name, open] of Object.entries(libraries)) {
  test(name, async (t) => {
    const [db, commit, close, ...others] = await open(t);
    t.after(close);
    const rollBack = (work) =>
      assert.rejects(
        commit((tx) => work(tx).then(() => Promise.reject(ROLLBACK))),
        ROLLBACK,
      );
    const queen = client();

    await t.test("a job exists only if its transaction commits", async () => {
      const queue = await newQueue();
      await rollBack((tx) => queen.using(tx).push(queue, "lost"));
      await rollBack((tx) => queen.using(tx).pushMany([{ queue, payload: "lost" }]));
      const ids = await commit(async (tx) => [
        await queen.using(tx).push(queue, [text], { id: text, key: text, headers: { [text]: text } }),
        ...(await queen.using(tx).pushMany([
          { queue, payload: Buffer.of(255, 0), key: text },
          { queue, payload: 3, id: 3, key: text, delayMs: 500 },
        ])),
      ]);
      const messages = await take(queue, 3);
      assert.deepEqual(
        ids
          .map((id) => messages.find((message) => message.transactionId === id))
          .map((m) => [m.dataBase64 ?? m.data, m.key, m.headers]),
        [
          [[text], text, [{ key: text, value: text }]],
          ["/wA=", text, null],
          [3, text, null],
        ],
      );
    });

    await t.test("a branch that outlasts the rollback stores nothing", async (t) => {
      const queue = await newQueue();
      const alive = setInterval(() => {}, 1000); // a client that is back in its pool does not keep the process running
      t.after(() => clearInterval(alive));
      // The push comes after the ROLLBACK has been sent, and after it has ended.
      for (const waits of [false, true]) {
        const ended = gate();
        let late;
        await rollBack(async (tx) => {
          const rolledBack = waits ? ended : new Promise(setImmediate);
          late = rolledBack.then(() => queen.using(tx).push(queue, "lost")).catch((error) => error);
        });
        ended.open();
        const outcome = await late;
        assert.ok(!waits || outcome instanceof Error);
      }
      await commit((tx) => queen.using(tx).push(queue, "kept"));
      assert.equal(`${(await take(queue, 1)).map(({ data }) => data)}`, "kept");
    });

    await t.test("timers", async () => {
      const [queue, at] = [await newQueue(), new Date("2099-01-01")];
      const cancel = (tx) => queen.using(tx).cancelTimer(queue, 1);
      await rollBack((tx) => queen.using(tx).schedule(queue, 1, "lost", { delayMs: 3600_000 }));
      assert.equal(await commit(cancel), false);
      await commit((tx) => queen.using(tx).schedule(queue, 1, "later", { at }));
      assert.deepEqual(new Date((await api(`timers/${queue}/1`)).deliverAt), at);
      await rollBack(cancel);
      assert.deepEqual([await commit(cancel), await commit(cancel)], [true, false]);
    });

    await t.test("one attempt of a job commits, with its result", async () => {
      const [queen, queue, seen] = [client(), await newQueue(), []];
      await queen.pushMany(["a", "canceled"].map((id) => ({ queue, id, payload: 1 })));
      queen.worker(queue, { idleTimeoutMs: 0, leaseMs: 600_000 }, async ({ id, complete }) => {
        const attempt = (work = complete) =>
          commit(work).then(
            () => seen.push("committed"),
            (error) => seen.push(error.name),
          );
        if (id === "canceled") return queen.cancel(queue, id).then(() => attempt());
        await rollBack(complete);
        await attempt((tx) => complete(tx, { result: text }).then(() => attempt()));
        await attempt();
      });
      await queen.run();
      assert.deepEqual(seen, ["InProgress", "committed", "AlreadyCompleted", "LeaseLost"]);
      assert.equal((await queen.job(queue, "a")).result, text);
    });

    await t.test("an object outside a transaction is refused", async () => {
      const [queen, queue] = [client(), await newQueue()];
      const fix = new RegExp(`this object of ${name.match(/[\w.-]+/)[0]} would commit apart from yours; pass the`);
      for (const other of [db, ...others]) assert.throws(() => queen.using(other), fix);
      const connections = [db, (await commit(async (tx) => [tx]))[0]]; // the second has ended
      await queen.pushMany(connections.map((_, id) => ({ queue, id, payload: id })));
      await queen.worker(queue, { idleTimeoutMs: 0 }, (job) => job.complete(connections[job.payload])).run();
      assert.match((await queen.job(queue, 0)).error, fix);
      assert.equal((await queen.job(queue, 1)).state, "dead");
    });

    await t.test("a capture needs no schema", async () => {
      const queen = client({ schema: "absent" });
      const jobs = capture(queen, { database: db });
      await rollBack((tx) => queen.using(tx).push("q", "lost"));
      await commit((tx) => queen.using(tx).push("q", "kept"));
      queen.worker("q", (job) => commit((tx) => job.complete(tx, { result: job.payload })));
      assert.deepEqual(
        (await jobs.run()).map(({ result }) => result),
        ["kept"],
      );
    });
  });
}
