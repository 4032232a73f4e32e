import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Returns a directory whose files can import the libraries in NODE_PATH. */
export function project(t) {
  const dir = mkdtempSync(join(tmpdir(), "queen-project-"));
  t.after(() => rmSync(dir, { recursive: true }));
  symlinkSync(process.env.NODE_PATH, join(dir, "node_modules"));
  return dir;
}
