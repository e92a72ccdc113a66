// Whose event is it?  A reset hides only those of the projection's earlier runs.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Stamp } from "../../projector/stamp.mjs";

/** @param {string} name @param {object} stored */
const stampOf = (name, stored) => new Stamp(name, /** @type {any} */ ({ run: "0000009-", first: "0000001-", ...stored }));

test("one of the same name, another projection and a client are others", () => {
  const now = stampOf("p", { epoch: 3, version: 5 });
  const written = [stampOf("p", { epoch: 3, version: 3 }), stampOf("p", {}), stampOf("p", { first: "0000002-" }), stampOf("q", {})];
  assert.deepEqual(written.map(({ members }) => now.writerOf(members)), ["this", "earlier", "other", "other"]);
  assert.deepEqual(["", "text", { $causedBy: "x" }].map((metadata) => now.writerOf(metadata)), ["other", "other", "other"]);
});

test("what another server emitted belongs to an imported projection alone", () => {
  const metadata = JSON.stringify({ $v: "6:-1:0:4" });
  assert.equal(stampOf("p", { epoch: 2, brought: 0 }).writerOf(metadata), "earlier");
  assert.equal(stampOf("p", { epoch: 2 }).writerOf(metadata), "other");
});
