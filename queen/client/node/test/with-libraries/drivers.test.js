// The same tests for each database library. NODE_PATH must have the packages of ../libraries/package.json.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clearInterval, setImmediate, setInterval } from "node:timers";
import { capture } from "queen-client/testing";
import { api, client, database, gate, newQueue, take } from "../broker.js";
import { require, transaction } from "../postgres.js";
import { project } from "./project.js";

function generatePrisma(t) {
  const dir = project(t);
  const schema =
    'generator client {\n provider = "prisma-client-js"\n output = "./client"\n}\ndatasource db {\n provider = "postgresql"\n}\n';
  writeFileSync(join(dir, "schema.prisma"), schema);
  // Generating a client needs no engine. The variables keep Prisma from downloading one, and from looking for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: "1" };
  execFileSync(process.execPath, [join(dir, "node_modules/prisma/build/index.js"), "generate"], { cwd: dir, env });
  return require(join(dir, "client")).PrismaClient;
}

let PrismaClient;

function prismaClient(t, max) {
  PrismaClient ??= generatePrisma(t);
  const adapter = new (require("@prisma/adapter-pg").PrismaPg)({ connectionString: database, max });
  return new PrismaClient({ adapter });
}

function postgresJs(options) {
  const library = require("postgres");
  return (library.default ?? library)(database, options);
}

const newPool = (max) => new (require("pg").Pool)({ connectionString: database, max });
const typeOrm = (poolSize) =>
  new (require("typeorm").DataSource)({ type: "postgres", url: database, poolSize }).initialize();

// Each takes the size of its pool. It returns the top-level object, a function that runs a transaction, one that closes
// the connections, and any other objects that are no transaction.
const libraries = {
  "node-postgres": (_, max) => {
    const db = newPool(max);
    const undoing = (work) => (tx) => work(tx).catch((error) => tx.query("ROLLBACK").then(() => Promise.reject(error)));
    return [db, (work) => transaction(undoing(work), "COMMIT", db), () => db.end()];
  },
  "postgres.js": (_, max) => {
    const sql = postgresJs({ max, transform: { column: (name) => name.toUpperCase() } });
    return [sql, (work) => sql.begin(work), () => sql.end()];
  },
  Knex: (_, max) => {
    const db = require("knex")({ client: "pg", connection: { connectionString: database }, pool: { min: 0, max } });
    return [db, (work) => db.transaction(work), () => db.destroy()];
  },
  Kysely: (_, max) => {
    const { CamelCasePlugin, Kysely, PostgresDialect } = require("kysely");
    const dialect = new PostgresDialect({ pool: newPool(max) });
    const db = new Kysely({ dialect, plugins: [new CamelCasePlugin()] });
    return [db, (work) => db.transaction().execute(work), () => db.destroy()];
  },
  "Drizzle on node-postgres": (_, max) => {
    const db = require("drizzle-orm/node-postgres").drizzle(newPool(max));
    return [db, (work) => db.transaction(work), () => db.$client.end()];
  },
  "Drizzle on postgres.js, nested": (_, max) => {
    const db = require("drizzle-orm/postgres-js").drizzle(postgresJs({ max }));
    return [db, (work) => db.transaction((tx) => tx.transaction(work)), () => db.$client.end()];
  },
  Prisma: (t, max) => {
    const db = prismaClient(t, max);
    const limits = { timeout: 120_000, maxWait: 120_000 };
    return [db, (work) => db.$transaction(work, limits), () => db.$disconnect(), db.$extends({})];
  },
  Sequelize: (_, max) => {
    const db = new (require("sequelize").Sequelize)(database, { logging: false, pool: { max } });
    return [db, (work) => db.transaction(work), () => db.close()];
  },
  TypeORM: async (_, max) => {
    const db = await typeOrm(max);
    return [db, (work) => db.transaction(work), () => db.destroy(), db.manager, db.createQueryRunner()];
  },
  "TypeORM's QueryRunner": async (_, max) => {
    const db = await typeOrm(max);
    return [db, (work) => db.transaction((manager) => work(manager.queryRunner)), () => db.destroy()];
  },
  "pg-promise": async (_, max) => {
    const db = require("pg-promise")()({ connectionString: database, max });
    return [
      db,
      (work) => db.tx(work),
      () => db.$pool.end(),
      await db.task((task) => ({ task })).then(({ task }) => task),
    ];
  },
};

// These libraries reuse the object, or do not mark it as ended.
const UNDETECTABLE = {
  "the same object": /^node-postgres/,
  "the first use": /node-postgres/,
};

const ROLLBACK = new Error("rolled back");
const text = "100% $1 ? :name ${a} ' \\ é";

for (const [name, open] of Object.entries(libraries)) {
  test(name, async (t) => {
    const [db, commit, close, ...others] = await open(t, 10);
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

    await t.test("a late branch does not join the next transaction of its connection", async (t) => {
      const [, commit, close] = await open(t, 1);
      t.after(close);
      const queue = await newQueue();
      // Each runs in the first transaction, and returns the late call.
      const cases = {
        "the same sender":
          (tx, sender = queen.using(tx)) =>
          () =>
            sender.push(queue, "lost"),
        "the same object": (tx) => queen.using(tx) && (() => queen.using(tx).push(queue, "lost")),
        "the first use": (tx) => () => queen.using(tx).push(queue, "lost"),
      };
      for (const [kind, prepare] of Object.entries(cases)) {
        if (UNDETECTABLE[kind]?.test(name)) continue;
        let late;
        const first = async (tx) => {
          late = prepare(tx);
          throw ROLLBACK;
        };
        await assert.rejects(commit(first), ROLLBACK);
        await commit(async (tx) => {
          await queen.using(tx).push(queue, "kept");
          await assert.rejects(async () => late(), Error, kind);
        });
        assert.equal(`${(await take(queue, 1)).map(({ data }) => data)}`, "kept", kind);
      }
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
