// Starts an empty Queen broker for a test. The queen command must be on PATH.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

// No job may go to the developer's own broker. A client reads these variables when it is created,
// so one that is created before startQueen is refused for its URL.
for (const name of ["USER", "PASSWORD", "PASSWORD_FILE", "TOKEN_FILE", "TLS", "CA", "CLIENT_CERT", "CLIENT_KEY"]) {
  delete process.env[`QUEEN_${name}`];
}
process.env.QUEEN_URL = "call startQueen before you create a client";

/**
 * Also sets QUEEN_URL and DATABASE_URL.
 * @param {...string} flags More flags of queen serve.
 * @returns {Promise<{kafka: string, http: string, application: string, stop: () => Promise<unknown>}>}
 */
export async function startQueen(...flags) {
  const ports = ["--kafka-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"];
  const broker = spawn("queen", ["serve", "--ephemeral", "--log-level", "warn", ...ports, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  await once(broker, "spawn");
  const exited = once(broker, "exit");
  const stop = () => {
    broker.kill();
    return exited;
  };
  for await (const ready of createInterface(broker.stdout)) {
    const fields = Object.fromEntries([...ready.matchAll(/ (\w+)=(\S*)/g)].map((match) => match.slice(1)));
    Object.assign(process.env, { QUEEN_URL: `http://${fields.http}`, DATABASE_URL: fields.application });
    return { ...fields, stop };
  }
  throw new Error("the broker did not start; see its log on stderr");
}
