// Who has to wait for whom.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Limiter } from "../../projector/limiter.mjs";

const waits = (/** @type {Promise<unknown>} */ turn) => Promise.race([turn.then(() => false), setImmediate(true)]);

test("an owner who has used up their turns holds up nobody else", async () => {
  const limiter = new Limiter({ perOwner: 1, total: 2, maxWaiting: 1 });
  await limiter.acquire("$account;1;ann");
  assert.equal(await waits(limiter.acquire("$account;2;ann")), true);
  assert.equal(await limiter.acquire("$account;3;ann"), null);
  assert.ok(await limiter.acquire("$account;1;bob"));
});

test("a turn that ends goes to the next who waits", async () => {
  const limiter = new Limiter({ perOwner: 1, total: 1 });
  const release = await limiter.acquire("ann");
  const next = limiter.acquire("bob");
  assert.equal(await waits(next), true);
  release?.();
  assert.ok(await next);
});

test("who has timed out takes no turn later", async () => {
  const limiter = new Limiter({ perOwner: 1, total: 1, timeoutMs: 1 });
  const release = await limiter.acquire("ann");
  assert.equal(await limiter.acquire("bob"), null);
  release?.();
  assert.ok(await limiter.acquire("cat"));
});
