// Sources that share a process, and those of another owner, which never do.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";

import { Ended, Engine, Exhausted } from "../../projector/engine/engine.mjs";
import { line } from "./lines.mjs";

/** It counts in a variable, which a restart would lose. */
const COUNTER = "let n = 0; fromAll().when({$any: () => ++n})";
const FILL = "const all = []; for (;;) all.push(new Array(1e6).fill(1.5));";
const handler = (/** @type {string} */ body) => `fromAll().when({$any() { ${body} }})`;

/** @type {Engine[]} */
const started = [];
after(() => started.forEach((engine) => engine.stop()));

/** @param {string | Engine} where an owner, or an engine @param {string} source */
async function load(where, source) {
  const engine = typeof where === "string" ? new Engine(where) : where;
  started.push(engine);
  assert.equal((await engine.load(source, { dialect: "kurrentdb", emits: true, isNew: true, ends: false })).fault, undefined);
  return engine;
}

/** The state after one more event. @param {Engine} engine */
const step = async (engine) => (await engine.handle([line("s", {})], async () => [])).states[0][1];

/** How many processes it leaves running. @param {() => Promise<unknown>} work */
async function startedBy(work) {
  const children = () => readFileSync(`/proc/self/task/${process.pid}/children`, "utf8").split(" ");
  const before = children();
  await work();
  return children().filter((pid) => !before.includes(pid)).length;
}

test("one owner's sources share a process", async () => {
  await load("many", COUNTER);
  assert.equal(await startedBy(() => Promise.all(Array.from({ length: 200 }, () => load("many", COUNTER)))), 0);
});

test("an empty process is used again only by its owner", async () => {
  (await load("first", COUNTER)).stop();
  assert.equal(await startedBy(() => load("second", COUNTER)), 1);
  assert.equal(await startedBy(() => load("first", COUNTER)), 0);
});

test("sources in one process share no variables or prototypes", async () => {
  await step(await load("apart", handler("globalThis.left = Object.prototype.left = Object.groupBy.own = emit.own = /secret/.exec('secret')")));
  const other = await load("apart", handler("return [globalThis.left, {}.left, Object.groupBy.own, emit.own, RegExp.lastMatch === 'secret']"));
  assert.deepEqual(await step(other), [null, null, null, null, false]);
});

test("an endless loop holds up no other owner, and costs its neighbours nothing that they remember", async () => {
  const [neighbour, stranger] = [await load("looping", COUNTER), await load("stranger", COUNTER)];
  await step(neighbour);
  const endless = step(await load("looping", handler("for (;;) try { for (;;) ; } catch {}")));
  const waiting = step(neighbour);
  assert.equal(await Promise.race([endless, step(stranger)]), 1);
  await assert.rejects(endless, /too long to execute/);
  assert.equal(await waiting, 2);
});

test("running out of memory is blamed on a source only when it runs alone", async () => {
  const [neighbour, stranger] = [await load("greedy", COUNTER), await load("stranger", COUNTER)];
  const greedy = await load("greedy", handler(FILL));
  await Promise.all([assert.rejects(step(greedy), Ended), assert.rejects(step(neighbour), Ended)]);
  const restarted = await load(neighbour.successor(), COUNTER);
  await assert.rejects(step(await load(greedy.successor(), handler(FILL))), Exhausted);
  assert.deepEqual([await step(restarted), await step(stranger)], [1, 1]);
});

test("a source that does not fit beside others is loaded alone", async () => {
  const holding = (/** @type {number} */ mb) => `const held = Array.from({length: ${mb}}, () => new Array(1 << 17).fill(1.5)); ${COUNTER}`;
  await load("large", holding(110));
  assert.equal(await step(await load("large", holding(190))), 1);
});

test("the reply to a stopped engine does not reach the next one", async () => {
  const [stopped, next] = [await load("stopping", handler("return 'stale'")), await load("stopping", COUNTER)];
  const pending = step(stopped);
  stopped.stop();
  await assert.rejects(pending, Ended);
  assert.equal(await step(next), 1);
});

test("output too large to parse safely is refused", async () => {
  const engine = await load("loud", handler("for (let i = 0; i < 23; i++) emit('t', 'a', '\u20ac'.repeat(1 << 20))"));
  await assert.rejects(step(engine), /its output has more than/);
});
