// For a temporary store: until there is work, the projector keeps nothing of the store, so that a reset need not restart
// it.  See launcher/reset.h.

import { writeFileSync } from "node:fs";

import { RUNTIME } from "./indexes/indexes.mjs";
import { readKey } from "./key.mjs";
import { log } from "./log.mjs";
import { pause } from "./node.mjs";
import { PREFIX } from "./projections.mjs";

/** @typedef {import("./node.mjs").Node} Node */

const POLL_MS = 500; // for definitions that are written without asking the projector, as by an import

/** @param {Node} node @param {string} data its folder, which gets a new key at each reset @returns {Promise<boolean>} */
async function hasWork(node, data) {
  node.useKey(readKey(data, log));
  const headers = { Accept: "application/json" };
  const projections = await node.request("GET", `/streams?count=1&prefix=${encodeURIComponent(PREFIX)}`, { headers });
  const indexes = await node.request("GET", RUNTIME);
  return JSON.parse(projections.body.toString()).streams.length > 0 || JSON.parse(indexes.body.toString()).length > 0;
}

/**
 * Wait until there is a projection or an index, or until a worker asks for something.  Then create the file.
 * @param {Node} node @param {string} data @param {string} file @param {AbortSignal} asked
 */
export async function stayDormant(node, data, file, asked) {
  do await pause(POLL_MS, asked);
  while (!asked.aborted && !(await hasWork(node, data).catch(() => false)));
  writeFileSync(file, "");
}
