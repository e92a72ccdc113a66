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

/** Have one event handled by all at once, as a shared feed does. @param {Engine[]} engines @param {unknown} data */
function stepAll(engines, data = {}) {
  const lines = [line("s", data, { metadata: { tags: ["a"] } })];
  return engines.map(async (engine) => (await engine.handle(lines, async () => [])).states[0][1]);
}

test("a handler cannot change the event that the next one gets", async () => {
  const source = `fromAll().when({$any(_, e) {
    const seen = JSON.stringify([e.streamId, e.data, e.metadata]);
    e.streamId = e.data.inner.n = "changed";
    e.metadata.tags.push("changed");
    return seen;
  }})`;
  const engines = [await load("changing", source), await load("changing", source)];
  assert.deepEqual(await Promise.all(stepAll(engines, { inner: { n: 1 } })), Array(2).fill('["s",{"inner":{"n":1}},{"tags":["a"]}]'));
});

test("requests that take many messages are each handled once", async () => {
  const source = "let n = 0; fromAll().when({$any() { for (const end = Date.now() + 2; Date.now() < end; ); return ++n; }})";
  const engines = await Promise.all(Array.from({ length: 20 }, () => load("slices", source)));
  for (const n of [1, 2]) assert.deepEqual(await Promise.all(stepAll(engines)), Array(20).fill(n));
});

test("different requests in one message reach their own realms", async () => {
  const texts = ["\u20ac", "a", "\u20ac", "b".repeat(100000), "\u{1f600}"];
  const engines = await Promise.all(texts.map(() => load("mixed", "fromAll().when({$any: (_, e) => e.data.text})")));
  const outcomes = await Promise.all(engines.map((engine, i) => engine.handle([line("s", { text: texts[i] })], async () => [])));
  assert.deepEqual(outcomes.map(({ states }) => states[0][1]), texts);
});

test("an endless loop amid a message fails alone", async () => {
  const engines = [await load("amid", COUNTER), await load("amid", handler("for (;;) ;")), await load("amid", COUNTER)];
  const [before, endless, behind] = stepAll(engines);
  await assert.rejects(endless, /too long to execute/);
  assert.deepEqual([await before, await behind], [1, 1]);
});

test("an engine that is stopped at work leaves its process to the next, however long it would have run", { timeout: 60000 }, async () => {
  const engine = new Engine("replaced");
  await engine.load(handler("for (;;) ;"), { dialect: "kurrentdb", emits: true, isNew: true, ends: false, executionTimeout: 1e6 });
  const pending = step(engine);
  await new Promise((resolve) => setImmediate(resolve)); // the request has been sent
  engine.stop();
  await assert.rejects(pending, Ended);
  assert.equal(await startedBy(async () => assert.equal(await step(await load("replaced", COUNTER)), 1)), 0);
});

test("a request that was dropped from a message is not sent again once its engine is stopped", async () => {
  const slow = await load("dropped", `let n = 0; ${handler("for (const end = Date.now() + 20; Date.now() < end; ); return ++n")}`);
  const stopped = await load("dropped", COUNTER);
  const [first, second] = stepAll([slow, stopped]);
  await new Promise((resolve) => setImmediate(resolve));
  stopped.stop();
  await assert.rejects(second, Ended);
  assert.deepEqual([await first, await step(slow)], [1, 2]);
});
