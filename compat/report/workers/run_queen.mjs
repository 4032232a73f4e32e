// Usage: run_queen.mjs QUEUE GROUP URL...
// Runs empty jobs until SIGTERM.
import { Queen } from "../../../queen/client/node/src/index.js";

const [queue, group, ...urls] = process.argv.slice(2);
const queen = new Queen({ urls });
queen.worker(queue, { concurrency: 32, group, order: "none" }, async () => {});
await queen.run();
