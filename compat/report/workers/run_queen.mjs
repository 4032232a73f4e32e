// Usage: run_queen.mjs QUEUE GROUP URL
// Runs empty jobs until SIGTERM.
import { Queen } from "../../../queen/client/node/src/index.js";

const [queue, group, url] = process.argv.slice(2);
const queen = new Queen({ urls: [url] });
queen.worker(queue, { group, order: "none" }, async () => {});
await queen.run({ concurrency: 32 });
