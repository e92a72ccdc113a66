// Refusals that come from a proxy in front of the workers.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { test } from "node:test";

import { Feed, Unreadable } from "../../projector/feed.mjs";
import { Node } from "../../projector/node.mjs";

/** The first lines of a feed. @param {(path: string) => number} statusOf @returns {Promise<string[]>} */
async function readThroughProxy(statusOf) {
  const server = http.createServer(({ url = "" }, response) => response.writeHead(statusOf(url)).end("id: 0\ndata: {}\n\n"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  const feed = new Feed(new Node(`http://127.0.0.1:${port}`, "key"), { path: "/streams/a" }, null);
  try {
    for (;;) {
      const { lines } = await feed.fetch(1);
      if (lines.length > 0) return lines;
    }
  } finally {
    feed.close();
    server.close();
    server.closeAllConnections();
  }
}

for (const status of [400, 404, 429])
  test(`a feed outlasts a proxy that answers everything with ${status}`, { timeout: 60000 }, async () => {
    let refusals = 2;
    assert.deepEqual(await readThroughProxy(() => (refusals-- > 0 ? status : 200)), ["{}"]);
  });

test("a feed fails if the proxy refuses it and nothing else", { timeout: 60000 }, async () => {
  await assert.rejects(readThroughProxy((path) => (path === "/ping" ? 200 : 400)), Unreadable);
});
