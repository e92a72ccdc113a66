// Applications that use Node's client of the TCP protocol; test_tcp.py runs them.
//
//   node tcp.mjs PACKAGE SCENARIO TCP_PORT HTTP_PORT
//
// One that needs something of the test prints a line.  It fails by its exit status.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";

const [packageName, scenario, port, httpPort] = process.argv.slice(2);
const require = createRequire(import.meta.url);
const library = require(packageName);
const { any, noStream } = library.expectedVersion;
const admin = new library.UserCredentials("admin", "changeit");
const stream = `order-${randomUUID()}`;

const range = (count, first = 0) => Array.from({ length: count }, (_, n) => first + n);
const numbered = (n) => library.createJsonEventData(randomUUID(), { n }, null, "counted");
const numberOf = (each) => JSON.parse(each.event.data).n;

async function connect(settings = {}, to = { host: "127.0.0.1", port: Number(port) }) {
  const connection = library.createConnection({ defaultUserCredentials: admin, ...settings }, to);
  await Promise.all([once(connection, "connected"), connection.connect()]);
  return connection;
}

async function until(claim) {
  for (const end = Date.now() + 60_000; !claim(); await sleep(10)) assert.ok(Date.now() < end, `not in time: ${claim}`);
}

async function appendByHttp(n) {
  const headers = { "Content-Type": "application/json", "ES-EventType": "counted", "ES-EventId": randomUUID() };
  const answer = await fetch(`http://127.0.0.1:${httpPort}/streams/${stream}`, { method: "POST", headers, body: JSON.stringify({ n }) });
  assert.equal(answer.status, 201);
}

/** The numbers that a catch-up subscription to $all finds in the stream, in pages of three. */
function followAll(connection, position) {
  const seen = [];
  const note = (_, each) => void (each.originalStreamId === stream && seen.push(numberOf(each)));
  connection.subscribeToAllFrom(position, false, note, null, null, admin, 3);
  return seen;
}

function followStream(connection, last) {
  const seen = [];
  connection.subscribeToStreamFrom(stream, last, false, (_, each) => void seen.push(numberOf(each)), null, null, admin, 3);
  return seen;
}

async function hasExactly(seen, expected) {
  await until(() => seen.includes(expected.at(-1)));
  assert.deepEqual(seen, expected);
}

async function writesAndReads(connection) {
  await connection.appendToStream(stream, noStream, range(3).map(numbered));
  assert.deepEqual((await connection.readStreamEventsForward(stream, 0, 10)).events.map(numberOf), range(3));
}

const scenarios = {
  async "what is written is read"() {
    const connection = await connect();
    const sent = library.createEventData(randomUUID(), "täst", false, Buffer.from([0, 255]), Buffer.from("by"));
    assert.equal((await connection.appendToStream(stream, noStream, sent)).nextExpectedVersion.toNumber(), 0);
    const { event } = (await connection.readEvent(stream, 0)).event;
    assert.deepEqual([event.eventId, event.eventType, event.isJson, event.data, event.metadata],
      [sent.eventId, sent.type, false, sent.data, sent.metadata]);
    await connection.setStreamMetadataRaw(stream, any, { $maxCount: 5 });
    assert.deepEqual((await connection.getStreamMetadataRaw(stream)).streamMetadata, { $maxCount: 5 });
  },

  async "errors have their names"() {
    const connection = await connect({ defaultUserCredentials: null });
    assert.equal((await connection.readEvent(stream, 0)).status, "noStream");
    await assert.rejects(connection.appendToStream(stream, 4, numbered(0)), library.WrongExpectedVersionError);
    await assert.rejects(connection.readAllEventsForward(library.positions.start, 1), library.AccessDeniedError);
    await connection.deleteStream(stream, any, true);
    await assert.rejects(connection.appendToStream(stream, any, numbered(0)), library.StreamDeletedError);
  },

  async "a transaction is one append"() {
    const connection = await connect();
    const transaction = await connection.startTransaction(stream, noStream);
    for (const n of range(3)) await transaction.write([numbered(n)]);
    assert.equal((await transaction.commit()).nextExpectedVersion.toNumber(), 2);
  },

  async "catching up loses and repeats nothing while two protocols write"() {
    const connection = await connect();
    const { nextPosition } = await connection.readAllEventsForward(library.positions.end, 1);
    const followers = [];
    for (const n of range(60)) {
      await (n % 2 ? appendByHttp(n) : connection.appendToStream(stream, n - 1, numbered(n)));
      if (n % 5 === 0) followers.push(followStream(connection, null), followAll(connection, nextPosition));
    }
    for (const seen of followers) await hasExactly(seen, range(60));
  },

  async "catching up goes on behind any checkpoint"() {
    const connection = await connect();
    const { logPosition } = await connection.appendToStream(stream, noStream, numbered(0));
    await connection.appendToStream(stream, 0, range(9, 1).map(numbered));
    const page = await connection.readAllEventsForward(logPosition, 4);
    await hasExactly(followAll(connection, logPosition), range(9, 1));
    await hasExactly(followAll(connection, page.nextPosition), range(6, 4));
    await hasExactly(followStream(connection, page.events[3].originalEventNumber), range(6, 4));
  },

  async "a group's messages are acknowledged"() {
    const connection = await connect();
    const settings = Object.assign(library.PersistentSubscriptionSettings.create(), { startFrom: 0 });
    await connection.createPersistentSubscription(stream, "billing", settings, admin);
    await connection.appendToStream(stream, noStream, range(30).map(numbered));
    const seen = [];
    await connection.connectToPersistentSubscription(stream, "billing", (_, each) => void seen.push(numberOf(each)), null, admin, 4);
    await hasExactly(seen, range(30));
  },

  async "the node is found by gossip"() {
    await writesAndReads(await connect({}, [new library.GossipSeed({ host: "127.0.0.1", port: Number(httpPort) })]));
  },

  async "with TLS"() {
    await writesAndReads(await connect({ useSslConnection: true, validateServer: false }));
  },

  // As docs/tcp-clients.md advises: the client's own way to go on may pass over events.
  async "across a restart"() {
    const connection = await connect({ maxReconnections: -1, maxRetries: -1 });
    let { logPosition: position } = await connection.appendToStream(stream, noStream, numbered(0));
    const seen = [];
    const note = (_, each) => {
      if (each.originalStreamId === stream) seen.push(numberOf(each));
      position = each.originalPosition;
    };
    const follow = (onLive) => connection.subscribeToAllFrom(position, false, note, onLive, resubscribe, admin);
    const resubscribe = (old) => {
      old.stop();
      follow();
    };
    await new Promise(follow);
    await connection.appendToStream(stream, 0, numbered(1));
    console.log("restart");
    await once(connection, "disconnected");
    for (const n of range(5, 2)) await connection.appendToStream(stream, n - 1, numbered(n));
    await hasExactly(seen, range(6, 1));
  },
};

await scenarios[scenario]();
process.exit(0);
