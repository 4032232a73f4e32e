// Usage: run_graphile.cjs setup|work DATABASE_URL
// Creates Graphile Worker's schema, or runs empty jobs until SIGTERM. It is CommonJS because imports ignore NODE_PATH.
const { once } = require("node:events");
const { Logger, run, runMigrations } = require("graphile-worker");

const [mode, connectionString] = process.argv.slice(2);

// The default logger prints a line for each job.
const logger = new Logger(() => (level, message) => {
  if (level === "error" || level === "warning") console.error(message);
});

async function main() {
  if (mode === "setup") return runMigrations({ connectionString, logger });
  const worker = {
    connectionString,
    concurrentJobs: 32,
    maxPoolSize: 34,
    localQueue: { size: 2000 },
    completeJobBatchDelay: 0,
    failJobBatchDelay: 0,
  };
  const runner = await run({ preset: { worker }, logger, noHandleSignals: true, taskList: { empty: async () => {} } });
  await once(process, "SIGTERM");
  await runner.stop();
}

main();
