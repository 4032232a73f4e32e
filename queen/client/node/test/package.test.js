// These tests share one broker. The conformance test in compat/workers covers the rest of the worker.
import "./queen.js";
import "./transactions.js";
import "./results.js";
import "./job-control.js";
import "./hooks.js";
import "./pool.js";
import "./network.js";
import "./testing.js";
