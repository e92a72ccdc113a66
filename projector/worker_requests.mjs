// Serves requests of the node's workers: check a source, read its events, or do a dry run.

import { chmodSync, constants, lstatSync, openSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import net from "node:net";

import { runDry } from "./dry_run.mjs";
import { Ended, Engine } from "./engine/engine.mjs";
import { checkIndex } from "./indexes/evaluator.mjs";
import { Limiter } from "./limiter.mjs";
import { formatFault } from "./log.mjs";
import { readEvents } from "./read_events.mjs";
import { nameOfRights } from "./screen.mjs";
import { feedOf } from "./source.mjs";

/** @typedef {import("./engine/engine.mjs").Definition} Definition */
/** @typedef {() => import("./projections.mjs").Projections | null} Running null: this node runs none */
/** @typedef {() => Promise<void>} Wake ends dormancy, and is resolved when the projections have been read */
/** @typedef {import("./engine/engine.mjs").Dialect} Dialect */

const checks = new Limiter({ perOwner: 4, total: 8, maxWaiting: 28, timeoutMs: 20000 });
// They take longer, and somebody may want to make a projection.
const dryRuns = new Limiter({ perOwner: 2, total: 4, maxWaiting: 4, timeoutMs: 10000 });
const KEEPALIVE_MS = 5000; // a node waits for 15 s, from the last byte on
const MAX_BYTES = 8 << 20;

/**
 * Load a source, and reply with what next() returns.
 * @param {string} source @param {{ emits: boolean, dialect?: Dialect, owner?: string | null }} how owner: see Engine
 * @param {(engine: Engine, definition: Definition) => object | Promise<object>} next @returns {Promise<object>}
 */
async function load(source, { emits, dialect, owner }, next) {
  const engine = new Engine(owner);
  try {
    const { definition, fault } = await engine.load(source, { emits, dialect, isNew: true, ends: true });
    if (!definition) return { fault: fault ? formatFault(fault) : "The source cannot be run." };
    return await next(engine, definition);
  } catch (error) {
    return { fault: `The source cannot be run: ${/** @type {Error} */ (error).message}.`, mayPass: error instanceof Ended };
  } finally {
    engine.stop();
  }
}

/** @param {{ check: string, dialect?: Dialect, as?: string | null }} request
 * @returns {Promise<{ definition?: Definition, fault?: string, mayPass?: boolean }>} mayPass: the source is not to blame */
export function check(request) {
  return load(String(request.check), { emits: true, dialect: request.dialect, owner: request.as }, (_, definition) => {
    feedOf(definition);
    return { definition };
  });
}

/** @param {import("./node.mjs").Node} node @param {{ try: string, emits: boolean, dialect?: Dialect, as: string | null }} request */
function dryRun(node, request) {
  // Code that is being tried out gets a process of its own.
  return load(request.try, request, async (engine, definition) => {
    // A text in the text: the node passes it on, with numbers as large as they may be.
    return { outcome: JSON.stringify(await runDry(node, engine, request.try, definition, request.as)) };
  });
}

/** @param {net.Socket} socket @returns {Promise<string>} its first line */
async function readLine(socket) {
  let text = "";
  socket.setEncoding("utf8");
  for await (const part of socket.iterator({ destroyOnReturn: false })) {
    text += part;
    if (text.includes("\n") || text.length > MAX_BYTES) break;
  }
  return text;
}

/** Do the work within the owner's limit.  The reply is {} if too many wait, or the wait times out.
 * @param {Limiter} limiter @param {string | null} owner @param {() => Promise<object>} work */
async function limited(limiter, owner, work) {
  const release = await limiter.acquire(owner);
  return release ? work().finally(release) : {};
}

/** @param {import("./node.mjs").Node} node @param {any} request see projector.h */
function replyTo(node, request) {
  const owner = Array.isArray(request.as) ? nameOfRights(request.as) : request.as ?? null;
  if ("try" in request) return limited(dryRuns, owner, () => dryRun(node, request));
  if ("read" in request) return limited(dryRuns, owner, () => readEvents(node, request));
  if ("index" in request) return limited(checks, owner, () => checkIndex(request.index));
  return limited(checks, owner, () => check({ ...request, as: owner }));
}

/** @param {import("./node.mjs").Node} node @param {net.Socket} socket @param {Running} running
 * @param {Wake} [wake] */
async function serve(node, socket, running, wake) {
  socket.on("error", () => socket.destroy());
  /** @type {NodeJS.Timeout | undefined} */
  let keepalive;
  try {
    const text = await readLine(socket);
    if (text === "") return void socket.destroy(); // a check that the projector runs
    keepalive = setInterval(() => socket.write(" "), KEEPALIVE_MS);
    const request = JSON.parse(text);
    if (Object.keys(request).length === 0) return void socket.end("{}"); // a check that it responds
    if ("used" in request || "await" in request) {
      if ("used" in request) running()?.recordUse(request.used);
      else await running()?.awaitOutput(request.await, request.position);
      socket.destroy();
      return;
    }
    await wake?.();
    socket.end(JSON.stringify(await replyTo(node, request)));
  } catch {
    socket.destroy();
  } finally {
    clearInterval(keepalive);
  }
}

/** Where the node's sockets are: see lib/net/node_socket.h.
 * @param {string} data @returns {string} */
function folderOfSockets(data) {
  try {
    const path = readFileSync(`${data}/sockets`, "utf8").split("\n")[0];
    const { dev, ino } = statSync(data, { bigint: true }), found = lstatSync(path);
    const name = `/rill-sockets-${found.uid}-${dev.toString(16)}-${BigInt.asUintN(64, ino).toString(16)}`;
    return found.isDirectory() && path.endsWith(name) ? path : data;
  } catch {
    return data;
  }
}

/** Listen on a socket that only the node's user can open.
 * @param {string} data @param {import("./node.mjs").Node} node
 * @param {Running} running @param {Wake} [wake] @returns {Promise<net.Server>} */
export function serveWorkers(data, node, running, wake) {
  const folder = folderOfSockets(data);
  // A socket's address has at most 107 bytes, however long the folder's is.
  const path = `/proc/self/fd/${openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY)}/projector.socket`;
  // The last one's stays until then: where there is none, a node reports that the projector is missing.
  const draft = `${path}.new`;
  rmSync(draft, { force: true });
  const server = net.createServer({ allowHalfOpen: true }, (socket) => serve(node, socket, running, wake));
  return new Promise((resolve, reject) => {
    server.on("error", reject);
    server.listen(draft, () => {
      chmodSync(draft, folder === data ? 0o600 : 0o1600); // a sticky file in /tmp is not cleaned up
      renameSync(draft, path);
      resolve(server);
    });
  });
}
