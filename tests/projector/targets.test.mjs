// Where a projection may write.

import assert from "node:assert/strict";
import { test } from "node:test";

import { targetError } from "../../projector/targets.mjs";

test("among system streams a projection writes to its own alone", () => {
  assert.equal(targetError("a", "$projections-a-notes"), null);
  for (const name of ["$settings", "$user-bob", "$projection-a", "$projected-1", "$projections-b-notes", "$$$projections-a-notes"])
    assert.match(String(targetError("a", name)), /projections are not allowed to write to this stream/);
});

test("what a projection has made is recorded by itself alone", () => {
  assert.match(String(targetError("a", "$projections-a-emittedstreams")), /not allowed to write/);
  assert.match(String(targetError("a", "$projections-a-b-emittedstreams")), /not allowed to write/, "that of a-b");
});
