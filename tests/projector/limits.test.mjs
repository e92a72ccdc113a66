// The timeouts and the size of a state, as the command line sets them.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Engine } from "../../projector/engine/engine.mjs";
import { defaultLimits } from "../../projector/engine/limits.mjs";
import { line } from "./lines.mjs";

Object.assign(defaultLimits, { executionTimeout: 20, compilationTimeout: 30, maxStateSize: 100 });

/** Work that takes CPU time however busy the machine is: at least 1 ms for a million steps. @param {number} millions */
const work = (millions) => `let x = 2; for (let i = 0; i < ${millions}e6; i++) x = i / x + 1; globalThis.kept = x;`;
const SLOW = work(20);

/** @param {string} source @param {object} [how] */
async function run(source, how = {}, events = 1) {
  const engine = new Engine("owner");
  try {
    await engine.load(source, { dialect: "kurrentdb", emits: true, isNew: true, ends: false, ...how });
    return await engine.handle(Array(events).fill(line("s", {})), async () => []);
  } finally {
    engine.stop();
  }
}

test("each function of a source has the execution timeout", async () => {
  for (const chain of [`when({$any() { ${SLOW} }})`, `partitionBy(() => { ${SLOW} })`, `transformBy(() => { ${SLOW} })`])
    await assert.rejects(run(`fromAll().${chain}`), /too long to execute: more than 0.02 s/);
});

test("the top level has the compilation timeout", async () => {
  await assert.rejects(run(`${SLOW} fromAll()`), /too long to compile: more than 0.03 s/);
});

test("the timeout is for one call, not for a batch", async () => {
  assert.equal((await run(`fromAll().when({$any() { ${work(0.01)} }})`, { executionTimeout: 100 }, 4000)).fault, null);
});

test("a projection's own timeout replaces the node's", async () => {
  assert.equal((await run(`fromAll().when({$any() { ${SLOW} }})`, { executionTimeout: 60000 })).handled, 1);
});

test("a state may be as large as the limit, together with its result", async () => {
  const sized = (/** @type {number} */ size) => `fromAll().when({$any: () => "x".repeat(${size - 2})})`;
  assert.equal((await run(sized(100))).fault, null);
  assert.match(String((await run(sized(101))).fault?.message), /more than 100 .* 101 exceeds/);
  assert.match(String((await run(`${sized(51)}.transformBy((s) => s)`)).fault?.message), /102 exceeds/);
});

test("eventstore4 keeps its own limits", async () => {
  const { handled } = await run(`${SLOW} fromAll().when({$any() { ${SLOW} return "x".repeat(200) }})`, { dialect: "eventstore4" });
  assert.equal(handled, 1);
});
