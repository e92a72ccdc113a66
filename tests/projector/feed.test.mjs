// What a live feed tells, from a stand-in for the node.

import assert from "node:assert/strict";
import http from "node:http";
import { after, test } from "node:test";

import { Feed } from "../../projector/feed.mjs";
import { Node, pause } from "../../projector/node.mjs";

/** @type {http.Server[]} */
const servers = [];
after(() => servers.forEach((server) => server.closeAllConnections()));

/** @param {string} text what it says of every stream @returns {Promise<Node>} */
async function nodeThatSays(text) {
  const server = http.createServer((_, answer) => answer.write(text));
  servers.push(server);
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  server.unref();
  return new Node(`http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}`, "key");
}

test("an id without an event tells how far the feed is", async () => {
  const node = await nodeThatSays('retry: 1500\n\nid: 7\n\nid: 9\ndata: {"n":1}\n\n');
  const feed = new Feed(node, { path: "/streams/a" }, null);
  let taken = await feed.take(10);
  while (taken.lines.length === 0) taken = await feed.take(10);
  feed.close();
  assert.deepEqual(taken, { lines: ['{"n":1}'], ids: [9], last: 9 });
});

test("large events are taken a few at a time, and none is lost", { timeout: 60000 }, async () => {
  const all = Array.from({ length: 40 }, (_, id) => id);
  const node = await nodeThatSays(all.map((id) => `id: ${id}\ndata: "${"x".repeat(50000)}"\n\n`).join(""));
  const feed = new Feed(node, { path: "/streams/a", room: Infinity }, null);
  while (feed.last !== 39) await pause(5);
  const batches = [];
  while (!feed.isEmpty) batches.push((await feed.take(4000)).ids);
  feed.close();
  assert.deepEqual(batches.flat(), all);
  assert.equal(Math.max(...batches.map((ids) => ids.length)), 3);
});
