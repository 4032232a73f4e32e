// Starts an empty Queen broker for a test. The queen command must be on PATH.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/**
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
    const fields = [...ready.matchAll(/ (\w+)=(\S*)/g)].map((match) => match.slice(1));
    return { ...Object.fromEntries(fields), stop };
  }
  throw new Error("the broker did not start; see its log on stderr");
}
