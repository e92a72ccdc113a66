// Recognizes the rill.json of a node's folder that was copied, moved or mounted elsewhere.  Its paths and its URL are
// the original's, until rill starts there and writes it again.  See lib/config/relocate.h.

import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

/** @param {string} a @param {string} b @returns {boolean} */
function shareInode(a, b) {
  if (!existsSync(a) || !existsSync(b)) return false;
  const [x, y] = [statSync(a, { bigint: true }), statSync(b, { bigint: true })];
  return x.dev === y.dev && x.ino === y.ino;
}

/** @param {string} path of a rill.json @param {string} data the folder that it names @returns {boolean} */
export function isRelocated(path, data) {
  const run = join(dirname(realpathSync(path)), "../run");
  const isGenerated = shareInode(path, join(run, "rill.json")) &&
    ["lock", "lighttpd.conf"].every((name) => existsSync(join(run, name)));
  return isGenerated && !shareInode(run, join(data, "run")) && !shareInode(run, join(data, "../run")) &&
    !shareInode(data, join(run, "../store"));
}
