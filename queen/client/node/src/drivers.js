// One adapter for each database library. None is imported, so the package works with the application's own copy.

/**
 * @typedef {object} Driver
 * @property {string} name
 * @property {string} pass What the application must pass, for errors.
 * @property {(db: Foreign) => unknown} owns Whether an object is of this library.
 * @property {(db: Foreign) => unknown} isTransaction Otherwise its statements would commit by themselves, on any connection.
 * @property {(db: Foreign, sql: string, values: string[]) => PromiseLike<unknown[]>} query Returns the rows.
 * @property {(error: Foreign) => unknown} [sqlState] By default the error's `code`.
 * @property {true} [endsWithTransaction] It refuses to run statements after its transaction.
 * @property {(db: Foreign) => unknown} [isReusable] Whether the same object can stand for a later transaction.
 */
/** @typedef {import("./foreign.js").Foreign} Foreign */

/** @type {Driver} */
const nodePostgres = {
  name: "node-postgres",
  pass: "the client from pool.connect() that has run BEGIN",
  owns: (db) => has(db, "query", "connect") && (db.connectionParameters || "totalCount" in db),
  isTransaction: (db) => db.connectionParameters,
  isReusable: () => true,
  query: async (db, sql, values) => (await db.query(sql, values)).rows,
};

/** @type {Driver} */
const postgresJs = {
  name: "postgres.js",
  pass: "the argument of sql.begin(async (tx) => ...)",
  owns: (db) => has(db, "unsafe", "typed"),
  isTransaction: (db) => has(db, "savepoint") || has(db, "release"),
  isReusable: (db) => has(db, "release"),
  query: (db, sql, values) => db.unsafe(sql, values).execute(),
};

/** @type {Driver} */
const knex = {
  name: "Knex",
  pass: "the argument of knex.transaction(async (trx) => ...)",
  owns: (db) => has(db, "raw", "queryBuilder"),
  isTransaction: (db) => db.isTransaction,
  query: async (db, sql, values) => (await db.raw(sql.replace("($1::", "(?::"), values)).rows,
};

/** @type {Driver} */
const kysely = {
  name: "Kysely",
  pass: "the argument of db.transaction().execute(async (trx) => ...)",
  owns: (db) => has(db, "executeQuery", "selectFrom"),
  isTransaction: (db) => db.isTransaction,
  async query(db, sql, parameters) {
    const query = { kind: "RawNode", sqlFragments: [sql], parameters: [] };
    return (await db.executeQuery({ sql, parameters, query, queryId: { queryId: "queen" } })).rows;
  },
};

/** @type {Driver} */
const drizzle = {
  name: "Drizzle",
  pass: "the argument of db.transaction(async (tx) => ...)",
  owns: (db) => db.constructor?.[Symbol.for("drizzle:entityKind")] && db.session?.client,
  isTransaction: (db) => has(db, "rollback"),
  // Drizzle takes parameters only through its own template tag, so this uses the driver below it.
  query: ({ session }, sql, values) => driverOf(session.client).query(session.client, sql, values),
};

/** @type {Driver} */
const prisma = {
  name: "Prisma",
  pass: "the argument of prisma.$transaction(async (tx) => ...)",
  owns: (db) => has(db, "$queryRawUnsafe"),
  isTransaction: (db) => !has(db, "$disconnect"),
  query: (db, sql, values) => db.$queryRawUnsafe(sql, ...values),
  sqlState: (error) => error.meta?.driverAdapterError?.cause?.originalCode ?? error.meta?.code,
  endsWithTransaction: true,
};

/** @type {Driver} */
const sequelize = {
  name: "Sequelize",
  pass: "the argument of sequelize.transaction(async (transaction) => ...)",
  owns: (db) => has(db.sequelize ?? db, "query", "getQueryInterface"),
  isTransaction: (db) => has(db, "afterCommit", "rollback"),
  query(db, sql, values) {
    const options = { type: "SELECT", bind: values.length > 0 ? values : undefined };
    return db.sequelize ? db.sequelize.query(sql, { ...options, transaction: db }) : db.query(sql, options);
  },
  sqlState: (error) => error.original?.code,
};

/** @type {Driver} */
const typeOrm = {
  name: "TypeORM",
  pass: "the argument of dataSource.transaction(async (manager) => ...), or a QueryRunner in a transaction",
  owns: (db) => has(db, "query") && has(db.manager ?? db, "getRepository", "createQueryBuilder"),
  isTransaction: (db) => (db.queryRunner ?? db).isTransactionActive,
  isReusable: () => true,
  query: (db, sql, values) => db.query(sql, values),
};

/** @type {Driver} */
const pgPromise = {
  name: "pg-promise",
  pass: "the argument of db.tx(async (t) => ...)",
  owns: (db) => has(db, "oneOrNone", "result"),
  isTransaction: (db) => db.ctx?.inTransaction,
  query: async (db, text, values) => (await db.result(values.length > 0 ? { text, values } : text)).rows,
};

const DRIVERS = [nodePostgres, postgresJs, knex, kysely, drizzle, prisma, sequelize, typeOrm, pgPromise];

/**
 * @param {Foreign} db
 * @param {string[]} methods
 */
function has(db, ...methods) {
  return methods.every((name) => typeof db[name] === "function");
}

/** @param {Foreign} db */
export function findDriver(db) {
  return db && ["object", "function"].includes(typeof db) ? DRIVERS.find((driver) => driver.owns(db)) : undefined;
}

/** @param {Foreign} db */
export function driverOf(db) {
  const driver = findDriver(db);
  if (driver) return driver;
  // The object is not shown, because it may hold a password.
  const kind = db?.constructor?.name ?? String(db === null ? db : typeof db);
  throw new TypeError(
    `cannot run SQL on this ${kind}; pass a transaction of ${DRIVERS.map(({ name }) => name).join(", ")}`,
  );
}

/**
 * Returns the adapter of an object that stands for a transaction.
 * @param {Foreign} db
 */
export function transactionDriver(db) {
  const driver = driverOf(db);
  if (driver.isTransaction(db)) return driver;
  throw new TypeError(
    `Queen needs an open transaction, and this object of ${driver.name} would commit apart from yours; ` +
      `pass ${driver.pass}. To push outside a transaction, call queen.push`,
  );
}
