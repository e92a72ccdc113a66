// Who has to wait for whom.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Turns } from "../../projector/limiter.mjs";

const waits = (/** @type {Promise<unknown>} */ turn) => Promise.race([turn.then(() => false), setImmediate(true)]);

test("an owner who has used up their turns holds up nobody else", async () => {
  const turns = new Turns({ perOwner: 1, total: 2, maxWaiting: 1 });
  await turns.take("$account;1;ann");
  assert.equal(await waits(turns.take("$account;2;ann")), true);
  assert.equal(await turns.take("$account;3;ann"), null);
  assert.ok(await turns.take("$account;1;bob"));
});

test("a turn that ends goes to the next who waits", async () => {
  const turns = new Turns({ perOwner: 1, total: 1 });
  const leave = await turns.take("ann");
  const next = turns.take("bob");
  assert.equal(await waits(next), true);
  leave?.();
  assert.ok(await next);
});

test("who has timed out takes no turn later", async () => {
  const turns = new Turns({ perOwner: 1, total: 1, timeoutMs: 1 });
  const leave = await turns.take("ann");
  assert.equal(await turns.take("bob"), null);
  leave?.();
  assert.ok(await turns.take("cat"));
});
