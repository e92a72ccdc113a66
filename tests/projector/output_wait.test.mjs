// Waiting for a projection's output, with a stand-in for its runner.

import assert from "node:assert/strict";
import { test } from "node:test";

import { awaitOutput } from "../../projector/output_wait.mjs";

/** One that gets a position further with each look. */
const advancing = () => ({ looks: 0, get writtenUpTo() { return this.looks++; } });

test("it waits until the position is written", async () => {
  const runner = advancing();
  await awaitOutput(runner, 5, Infinity);
  assert.equal(runner.looks, 6);
});

test("it does not wait for one that cannot tell", async () => {
  let looks = 0;
  await awaitOutput({ get writtenUpTo() { return looks++ === 0 ? null : 5; } }, 5, Infinity);
  assert.equal(looks, 1);
});

test("the next reader does not wait for one that was too late", async () => {
  const runner = advancing();
  await awaitOutput(runner, 1000, -1);
  await awaitOutput(runner, 1000, Infinity);
  assert.equal(runner.looks, 1);
});
