// The record of links' targets is bounded, and never forgets one.

import assert from "node:assert/strict";
import { test } from "node:test";

import { byFirstDash } from "../../projector/category.mjs";
import { TargetSet } from "../../projector/link_targets.mjs";

/** @param {(i: number) => string} nameOf @returns {import("../../projector/link_targets.mjs").Targets} */
function recordOf(nameOf) {
  const names = ["$first", ...Array.from({ length: 1000 }, (_, i) => nameOf(i))];
  const targets = new TargetSet(byFirstDash);
  for (const name of names) if (!targets.has(name)) targets.add(name);
  const stored = new TargetSet(byFirstDash, targets.toJSON());
  assert.ok(names.every((name) => stored.has(name)));
  return stored.toJSON();
}

const NONE = { streams: ["$first"], categories: [], dashless: false, allStreams: false, isUnknown: false };

test("a category stands for its many streams", () => {
  assert.deepEqual(recordOf((i) => `a-${i}`), { ...NONE, categories: ["a"] });
});

test("all ordinary streams stand for many categories", () => {
  assert.deepEqual(recordOf((i) => `a${i}-1`), { ...NONE, allStreams: true });
});

test("streams without a dash stand only for their like", () => {
  assert.deepEqual(recordOf((i) => `a${i}`), { ...NONE, dashless: true });
});

test("nothing stands for many system streams", () => {
  assert.deepEqual(recordOf((i) => `$a-${i}`), { ...NONE, streams: [], allStreams: true, isUnknown: true });
});
