// What is remembered of the streams that a projection writes to.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Emitted } from "../../projector/emitted.mjs";

test("of very many streams, those that were written to longest ago are forgotten", async () => {
  let asked = [];
  const writer = { lastOf: async (streams) => ((asked = streams), new Map()) };
  const emitted = new Emitted(null, writer, {}, new AbortController().signal);
  const emitTo = (streams) => emitted.without({ results: [], writes: streams.map((stream) => ({ stream, type: "t" })) }, { options: {} });
  await emitTo(Array.from({ length: 100001 }, (_, n) => `s-${n}`));
  await emitTo(["s-0", "s-100000"]);
  assert.deepEqual(asked, ["s-0"]);
});
