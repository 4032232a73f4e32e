// Runs one job. Returning completes it, and an exception fails it with that text.
//
// A long handler should stop once lost is aborted: the job was canceled, or may already run elsewhere.
// A handler that blocks the event loop also blocks the extension of its lease.
export async function handle(job, lost) {
  lost.throwIfAborted(); // an AbortSignal, which you can also pass to fetch
  console.log("sending", job.transactionId, "to", job.data.to);
}
