// A hook for `new Queen({ jobHook })` that reports what a handler throws to Sentry.
import * as Sentry from "@sentry/node";
import { Outcome } from "queen-client";

export const jobHook = (job, next) =>
  Sentry.withIsolationScope((scope) => {
    scope.setTags({ queue: job.queue, job: job.id });
    return next().catch((error) => error instanceof Outcome || Sentry.captureException(error));
  });
