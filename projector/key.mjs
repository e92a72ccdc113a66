// The key by which the node's workers authenticate the projector.

import { randomBytes } from "node:crypto";
import { closeSync, fsyncSync, linkSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const KEY_FILE = "projector.key";
const VALID_KEY = /^[0-9a-f]{64}$/;

/** Make it durable. @param {string} path of a file or a folder */
function flush(path) {
  const fd = openSync(path, "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}

/** @param {string} path @returns {string | null} null: it is not there */
function readText(path) {
  try {
    return readFileSync(path, "utf8").trim();
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code === "ENOENT") return null;
    throw error;
  }
}

/** If another process was faster, its key counts. @param {string} draft @param {string} path */
function linkNew(draft, path) {
  try {
    linkSync(draft, path);
  } catch (error) {
    if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EEXIST") throw error;
  }
}

/**
 * Read the key, or make one if there is none, or no whole one: a loss of power can leave an empty file.
 * @param {string} folder the node's data folder @param {(text: string) => void} report what the operator should know
 * @returns {string} Throws when it can be neither read nor written.
 */
export function readKey(folder, report) {
  const path = join(folder, KEY_FILE);
  const found = readText(path);
  if (found !== null && VALID_KEY.test(found)) return found;
  const draft = `${path}.${process.pid}`;
  try {
    writeFileSync(draft, randomBytes(32).toString("hex"), { mode: 0o600 });
    flush(draft);
    if (found === null) linkNew(draft, path);
    else renameSync(draft, path);
    flush(folder);
  } finally {
    rmSync(draft, { force: true });
  }
  if (found !== null) report(`${path} held an incomplete key, possibly after a power failure; created a new one`);
  return readText(path) ?? "";
}

/**
 * @param {string} folder @param {string} key that was read there
 * @returns {boolean} whether the folder now has another key, or none; false if it cannot be read
 */
export function isKeyReplaced(folder, key) {
  try {
    return readText(join(folder, KEY_FILE)) !== key;
  } catch {
    return false;
  }
}
