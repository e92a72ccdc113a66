// What the node's workers ask: whether a source can be run, what it reads, and what
// would come of it.

import { chmodSync, constants, openSync, renameSync, rmSync } from "node:fs";
import net from "node:net";

import { runDry } from "./dry_run.mjs";
import { Ended, Engine } from "./engine/engine.mjs";
import { Turns } from "./limiter.mjs";
import { explain } from "./log.mjs";
import { readEvents } from "./read_events.mjs";
import { feedOf } from "./source.mjs";

/** @typedef {import("./engine/engine.mjs").Definition} Definition */
/** @typedef {import("./engine/engine.mjs").Dialect} Dialect */

const checks = new Turns({ perOwner: 4, total: 8, maxWaiting: 28, timeoutMs: 20000 });
// They take longer, and somebody may want to make a projection.
const tries = new Turns({ perOwner: 2, total: 4, maxWaiting: 4, timeoutMs: 10000 });
const BEAT_MS = 5000; // a node waits for 15 s, from the last byte on
const MOST_BYTES = 8 << 20;

/**
 * Load a source, and answer with what follows.
 * @param {string} source @param {{ emits: boolean, dialect?: Dialect, owner?: string | null }} how owner: see Engine
 * @param {(engine: Engine, definition: Definition) => object | Promise<object>} next @returns {Promise<object>}
 */
async function load(source, { emits, dialect, owner }, next) {
  const engine = new Engine(owner);
  try {
    const { definition, fault } = await engine.load(source, { emits, dialect, isNew: true, ends: true });
    if (!definition) return { fault: fault ? explain(fault) : "The source cannot be run." };
    return await next(engine, definition);
  } catch (error) {
    return { fault: `The source cannot be run: ${/** @type {Error} */ (error).message}.`, mayPass: error instanceof Ended };
  } finally {
    engine.stop();
  }
}

/** @param {{ check: string, dialect?: Dialect, as?: string | null }} question
 * @returns {Promise<{ definition?: Definition, fault?: string, mayPass?: boolean }>} mayPass: the source is not to blame */
export function check(question) {
  return load(String(question.check), { emits: true, dialect: question.dialect, owner: question.as }, (_, definition) => {
    feedOf(definition);
    return { definition };
  });
}

/** @param {import("./node.mjs").Node} node @param {{ try: string, emits: boolean, dialect?: Dialect, as: string | null }} question */
function tryOut(node, question) {
  // Code that is being tried out gets a process of its own.
  return load(question.try, question, async (engine, definition) => {
    // A text in the text: the node passes it on, with numbers as large as they may be.
    return { outcome: JSON.stringify(await runDry(node, engine, question.try, definition, question.as)) };
  });
}

/** @param {net.Socket} socket @returns {Promise<string>} its first line */
async function readLine(socket) {
  let text = "";
  socket.setEncoding("utf8");
  for await (const part of socket.iterator({ destroyOnReturn: false })) {
    text += part;
    if (text.includes("\n") || text.length > MOST_BYTES) break;
  }
  return text;
}

/** Answer in the asker's turn; with {} if too many wait for theirs, or it takes too long.
 * @param {Turns} turns @param {string | null} owner @param {() => Promise<object>} answer */
async function inTurn(turns, owner, answer) {
  const leave = await turns.take(owner);
  return leave ? answer().finally(leave) : {};
}

/** @param {import("./node.mjs").Node} node @param {any} question see projector.h */
function answerTo(node, question) {
  const owner = question.as ?? null;
  if ("try" in question) return inTurn(tries, owner, () => tryOut(node, question));
  if ("read" in question) return inTurn(tries, owner, () => readEvents(node, question));
  return inTurn(checks, owner, () => check(question));
}

/** @param {import("./node.mjs").Node} node @param {net.Socket} socket @param {(name: string) => void} onUse */
async function serve(node, socket, onUse) {
  socket.on("error", () => socket.destroy());
  /** @type {NodeJS.Timeout | undefined} */
  let beat;
  try {
    const text = await readLine(socket);
    if (text === "") return; // somebody looks whether anybody is here
    beat = setInterval(() => socket.write(" "), BEAT_MS);
    const question = JSON.parse(text);
    if ("used" in question) {
      onUse(question.used);
      socket.destroy();
      return;
    }
    socket.end(JSON.stringify(await answerTo(node, question)));
  } catch {
    socket.destroy();
  } finally {
    clearInterval(beat);
  }
}

/** Answer at a socket that only the node's user can open.
 * @param {string} folder @param {import("./node.mjs").Node} node
 * @param {(name: string) => void} onUse told when a client reads a transient projection @returns {Promise<net.Server>} */
export function answerIn(folder, node, onUse) {
  // A socket's address has at most 107 bytes, however long the folder's is.
  const path = `/proc/self/fd/${openSync(folder, constants.O_RDONLY | constants.O_DIRECTORY)}/projector.socket`;
  // The last one's stays until then: where there is none, a node says that this program is missing.
  const draft = `${path}.new`;
  rmSync(draft, { force: true });
  const server = net.createServer({ allowHalfOpen: true }, (socket) => serve(node, socket, onUse));
  return new Promise((resolve, reject) => {
    server.on("error", reject);
    server.listen(draft, () => {
      chmodSync(draft, 0o600);
      renameSync(draft, path);
      resolve(server);
    });
  });
}
