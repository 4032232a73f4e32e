// testing.d.ts documents these names.
export { capture } from "./capture.js";
export { makeJob } from "./make-job.js";
