// Checkpoints that are written together, to a stand-in for the node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { appendTogether, checkpointSlot } from "../../projector/checkpoints.mjs";
import { pause } from "../../projector/node.mjs";

const NEVER = new AbortController().signal;

/** @param {() => Promise<{ status: number }>} answer @returns {any} sent: the streams of each request */
function nodeThat(answer) {
  /** @type {string[][]} */
  const sent = [];
  const request = (/** @type {string} */ _, /** @type {string} */ __, /** @type {{ body: string }} */ { body }) => {
    sent.push(JSON.parse(body).append.map((/** @type {{ stream: string }} */ { stream }) => stream));
    return answer();
  };
  return { sent, request };
}

/** @param {any} node @param {string[]} streams */
const appendEach = (node, streams, signal = NEVER) => Promise.all(streams.map((stream) => appendTogether(node, [{ stream }], signal)));

test("checkpoints that come at once are one request", async () => {
  const node = nodeThat(async () => ({ status: 201 }));
  assert.deepEqual(await appendEach(node, ["a", "b", "c"]), [true, true, true]);
  assert.deepEqual(node.sent, [["a", "b", "c"]]);
});

test("none counts as written after a conflict, or without a response", async () => {
  for (const answer of [async () => ({ status: 409 }), () => Promise.reject(new Error("reset"))])
    assert.deepEqual(await appendEach(nodeThat(answer), ["a", "b"]), [false, false]);
});

test("a projection that is stopped does not wait for the others' request", async () => {
  const abort = new AbortController();
  const node = nodeThat(() => new Promise(() => abort.abort()));
  assert.deepEqual(await appendEach(node, ["a", "b"], abort.signal), [false, false]);
});

test("the first checkpoint is due at once, and those behind it in groups", () => {
  const [first, ...others] = Array.from({ length: 97 }, checkpointSlot);
  assert.equal(first, null);
  assert.ok(new Set(others).size <= 4);
});

test("a pause ends with its signal", { timeout: 60000 }, async () => {
  const abort = new AbortController();
  const paused = pause(1e9, abort.signal);
  abort.abort();
  await paused;
});
