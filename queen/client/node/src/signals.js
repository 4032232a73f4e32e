// What stops a run: an AbortSignal, or the process's signals.

/** @import { Log } from "./worker/subscription.js" */

// Each of these would kill the process. SIGUSR1 would not.
const STOP_SIGNALS = ["SIGTERM", "SIGINT", "SIGHUP", "SIGQUIT", "SIGUSR2"];
const EXIT_DELAY_MS = 5000;

/**
 * Returns the function to call after the run.
 * @param {AbortSignal} signal
 * @param {() => void} stop
 */
export function stopOnAbort(signal, stop) {
  const listener = () => stop();
  if (signal.aborted) stop();
  signal.addEventListener("abort", listener);
  return () => signal.removeEventListener("abort", listener);
}

/**
 * Returns the function to call after the run.
 * @param {(hurry: boolean) => void} stop
 * @param {Log} log
 */
export function stopOnSignals(stop, log) {
  /** @type {number | undefined} */
  let firstAt;
  // An application may use SIGHUP or SIGUSR2 for something else, such as reopening its log.
  const names = STOP_SIGNALS.filter(
    (name) => name === "SIGTERM" || name === "SIGINT" || process.listenerCount(name) === 0,
  );
  const listener = (/** @type {string} */ name) => {
    firstAt ??= performance.now();
    // A terminal and a parent process often deliver the same signal.
    stop(performance.now() - firstAt > 1000 && name !== "SIGHUP");
  };
  for (const name of names) process.on(name, listener);
  // If the log's reader ends, the next write is an uncaught EPIPE.
  const outputs = [process.stdout, process.stderr];
  const ignore = () => {};
  for (const output of outputs) output.on("error", ignore);
  return () => {
    if (firstAt === undefined) for (const output of outputs) output.off("error", ignore);
    for (const name of names) process.off(name, listener);
    if (firstAt === undefined) return;
    // The signal was meant to end the process, which an open connection or an abandoned handler would prevent.
    setTimeout(() => {
      log("warn", "exiting although a connection or a timer is still open; close it after queen.run()");
      process.exit();
    }, EXIT_DELAY_MS).unref();
  };
}
