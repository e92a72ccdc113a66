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
  const server = http.createServer((_, response) => response.write(text));
  servers.push(server);
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(undefined)));
  server.unref();
  return new Node(`http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}`, "key");
}

test("an id without an event tells how far the feed is", async () => {
  const node = await nodeThatSays('retry: 1500\n\nid: 7\n\nid: 9\ndata: {"n":1}\n\n');
  const feed = new Feed(node, { path: "/streams/a" }, null);
  let fetched = await feed.fetch(10);
  while (fetched.lines.length === 0) fetched = await feed.fetch(10);
  feed.close();
  assert.deepEqual(fetched, { lines: ['{"n":1}'], ids: [9], last: 9 });
});

test("large events are taken a few at a time, and none is lost", { timeout: 60000 }, async () => {
  const all = Array.from({ length: 40 }, (_, id) => id);
  const node = await nodeThatSays(all.map((id) => `id: ${id}\ndata: "${"x".repeat(50000)}"\n\n`).join(""));
  const feed = new Feed(node, { path: "/streams/a", capacity: Infinity }, null);
  while (feed.last !== 39) await pause(5);
  const batches = [];
  while (!feed.isEmpty) batches.push((await feed.fetch(4000)).ids);
  feed.close();
  assert.deepEqual(batches.flat(), all);
  assert.equal(Math.max(...batches.map((ids) => ids.length)), 3);
});

/** A node whose $all grows. */
async function nodeWithAll() {
  /** @type {string[]} */
  const messages = [];
  /** @type {Set<http.ServerResponse>} */
  const open = new Set();
  const node = await nodeThatSays("");
  servers.at(-1)?.on("request", (request, response) => {
    response.write(`${messages.slice(Number(request.headers["last-event-id"] ?? -1) + 1).join("")}event: caught-up\n\n`);
    open.add(response.on("close", () => open.delete(response)));
  });
  const append = () => {
    messages.push(`id: ${messages.length}\ndata: {}\n\n`);
    for (const response of open) response.write(messages.at(-1));
  };
  const follow = async (/** @type {string} */ owner, capacity = Infinity, more = {}) => {
    const feed = new Feed(node, { path: "/streams/%24all", isRaw: true, capacity, ...more }, null, owner);
    while (!feed.isLive) await pause(1);
    return feed;
  };
  return { open, append, follow };
}

/** @param {Feed} feed @param {number} count */
async function takeIds(feed, count) {
  const ids = [];
  while (ids.length < count) ids.push(...(await feed.fetch(100)).ids);
  return ids;
}

test("feeds of $all share a connection only with their owner's", { timeout: 60000 }, async () => {
  const { open, append, follow } = await nodeWithAll();
  const [first, ...others] = [await follow("ann"), await follow("bob"), await follow("ann"), await follow("ann")];
  while (open.size > 2) await pause(1);
  first.close();
  append();
  for (const feed of others) assert.deepEqual(await takeIds(feed, 1), [0]);
  const owners = [...open].map(({ req }) => req.headers.authorization?.split(" ")[2]);
  others.forEach((feed) => feed.close());
  assert.deepEqual(owners.sort(), ["ann", "bob"]);
});

test("a feed that is not read holds up no other, and misses nothing", { timeout: 60000 }, async () => {
  const { open, append, follow } = await nodeWithAll();
  const [slow, quick] = [await follow("ann", 5), await follow("ann")];
  while (open.size > 1) await pause(1);
  const all = Array.from({ length: 30 }, (_, id) => id);
  for (const id of all) {
    append();
    assert.deepEqual(await takeIds(quick, 1), [id]);
  }
  while (open.size < 2) await pause(1);
  const late = await takeIds(slow, all.length);
  [slow, quick].forEach((feed) => feed.close());
  assert.deepEqual(late, all);
});

test("a filter runs once for all feeds that have it, and for no other", { timeout: 60000 }, async () => {
  const { open, append, follow } = await nodeWithAll();
  let calls = 0;
  const accepts = () => ++calls > 1;
  const feeds = [await follow("ann", Infinity, { accepts }), await follow("ann", Infinity, { accepts }), await follow("ann")];
  while (open.size > 1) await pause(1);
  append();
  append();
  const ids = [await takeIds(feeds[0], 1), await takeIds(feeds[1], 1), await takeIds(feeds[2], 2)];
  feeds.forEach((feed) => feed.close());
  assert.deepEqual({ calls, ids }, { calls: 2, ids: [[1], [1], [0, 1]] });
});

test("a feed with the system's streams shares no connection with one without them", { timeout: 60000 }, async () => {
  const { open, follow } = await nodeWithAll();
  const feeds = [await follow("ann", Infinity, { withoutSystem: true }), await follow("ann"), await follow("ann")];
  while (open.size > 2) await pause(1);
  const paths = [...open].map(({ req }) => req.url);
  feeds.forEach((feed) => feed.close());
  assert.deepEqual(paths, ["/streams/%24all?withoutSystem=true", "/streams/%24all"]);
});

test("a feed of $all tells how far it is once it has skipped many events", { timeout: 60000 }, async () => {
  const { append, follow } = await nodeWithAll();
  append();
  const feed = await follow("ann", Infinity, { accepts: () => false });
  await feed.fetch(1);
  const next = feed.fetch(1);
  append();
  while (feed.last !== 1) await pause(1);
  for (let i = 0; i < 999; i++) append();
  assert.deepEqual(await next, { lines: [], ids: [], last: 1000 });
  feed.close();
});
