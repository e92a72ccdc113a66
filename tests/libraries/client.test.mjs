// clients/javascript/rill.mjs against a node; test_python.py does the same for Python.
// test_javascript.py runs it: node client.test.mjs NODE_URL PROXY_URL DEAD_URL

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import * as rill from "../../clients/javascript/rill.mjs";

const [base, proxy, dead] = process.argv.slice(2);
const admin = { user: "admin", password: "changeit" };
const client = new rill.Client(base, admin);

const bytes = (text) => new TextEncoder().encode(text);
const newName = () => `${randomUUID().replaceAll("-", "")}-1`; // in a category of its own
const numbered = (count) => Array.from({ length: count }, (_, n) => ({ type: n % 2 ? "odd" : "even", data: n }));

async function take(events, count = Infinity) {
  const taken = [];
  for await (const event of events) if (taken.push(event) === count) break;
  return taken;
}

const data = async (events, count) => (await take(await events, count)).map((event) => event.data);

async function filled(count) {
  const stream = newName();
  await client.append(stream, numbered(count));
  return stream;
}

/** Of an index with three events. Its messages never time out. */
async function newGroup() {
  const group = client.group(`$ce-${(await filled(3)).split("-")[0]}`, "g é");
  assert(await group.create({ messageTimeoutMs: 0, maxRetries: 1 }));
  return group;
}

/** See faults.py. */
function faulty(fault) {
  const token = randomUUID();
  return { url: `${proxy}/${fault}/${token}`, seen: async () => (await fetch(`${proxy}/seen/${token}`)).json() };
}

test("data comes back with its type from pages and feeds", async () => {
  const large = new Uint8Array(20_000).map((_, at) => at);
  const values = [{ é: [1.5, "\u2028"] }, 0, false, null, "", "text", '{"a": 1}', "漢".repeat(30_000), large];
  values.push(...["", "\ufefftext\r\n", "17"].map(bytes));
  const events = values.flatMap((data) => [{ by: "é" }, Uint8Array.of(254), undefined].map((metadata) => ({ type: "t", data, metadata })));
  const stream = newName();
  await client.append(stream, events);
  for (const source of [client.read(stream), client.follow(stream)]) {
    const read = await take(source, events.length);
    events.forEach(({ data, metadata = {} }, at) => assert.deepEqual([read[at].data, read[at].metadata], [data, metadata]));
  }
});

test("names are escaped", async () => {
  for (const name of ["a/../b", "$a b+%41?#&,", "é漢😀"].map((end) => newName() + end)) {
    await client.append(name, { type: name });
    const [event] = await take(client.read(name, { types: name }));
    assert.deepEqual([event.stream, event.type], [name, name]);
  }
});

test("a name that a URL cannot hold is refused", async () => {
  for (const name of ["", ".", "..", undefined]) await assert.rejects(client.delete(name), /cannot be the name/);
});

test("a misspelt option is refused", async () => {
  await assert.rejects(client.append(newName(), numbered(1), { expected_version: 5 }), /expected_version/);
});

test("an event with a given id is written once", async () => {
  const [stream, event] = [newName(), { type: "t", id: randomUUID() }];
  const first = await client.append(stream, event);
  await client.append(stream, numbered(1));
  assert.deepEqual(await client.append(stream, event), { version: 0, position: first.position, duplicate: true });
  assert(!first.duplicate);
});

test("a failed condition names its stream and writes nothing", async () => {
  const [stream, other] = [newName(), await filled(2)];
  await assert.rejects(client.appendMany([{ stream, events: numbered(1) }, { stream: other, expectedVersion: 0 }]), {
    name: "WrongVersionError", message: /last event number is 1/, stream: other, currentVersion: 1,
  });
  assert.deepEqual(await data(client.read(stream)), []);
});

test("pages are read in order", async () => {
  const stream = await filled(5);
  for (const [options, expected] of [
    [{}, [0, 1, 2, 3, 4]], [{ backwards: true }, [4, 3, 2, 1, 0]],
    [{ start: 1, limit: 3 }, [1, 2, 3]], [{ start: 2, backwards: true }, [2, 1, 0]],
    [{ types: "od*" }, [1, 3]], [{ types: "odd,even" }, []], [{ limit: 0 }, []], [{ since: new Date("2999-01-01") }, []],
  ]) {
    assert.deepEqual(await data(client.read(stream, { pageSize: 2, ...options })), expected, JSON.stringify(options));
  }
});

test("a read of $all includes its start in both directions", async () => {
  const streams = await filled(5);
  const options = { streams, start: (await take(client.read("$all", { streams })))[2].offset, pageSize: 2 };
  assert.deepEqual(await data(client.read("$all", options)), [2, 3, 4]);
  assert.deepEqual(await data(client.read("$all", { ...options, backwards: true })), [2, 1, 0]);
});

test("pages are fetched lazily over reused connections", async () => {
  const { url, seen } = faulty("none");
  await take(new rill.Client(url).read(await filled(20), { pageSize: 1 }), 10);
  const ports = (await seen()).map((request) => request.port);
  assert.equal(ports.length, 10);
  assert(new Set(ports).size < 5);
});

test("a page that is too large is read in smaller ones", async () => {
  const { url, seen } = faulty("large");
  assert.deepEqual(await data(new rill.Client(url).read(await filled(3), { pageSize: 8 })), [0, 1, 2]);
  assert((await seen())[1].path.includes("/0/forward/2"));
});

test("a read after an append asks for its position", async () => {
  const { url, seen } = faulty("none");
  const [writer, stream] = [new rill.Client(url), newName()];
  const { position } = await writer.append(stream, numbered(1));
  await take(writer.read(stream));
  assert.equal((await seen())[1].headers["es-minimumposition"], String(position));
});

test("a wrong URL is not an empty stream", async () => {
  await assert.rejects(take(new rill.Client(`${base}/elsewhere`).read(newName())), rill.RillError);
});

test("metadata is replaced and takes effect", async () => {
  const stream = await filled(3);
  assert.deepEqual(await client.getMetadata(stream), {});
  await client.setMetadata(stream, { $maxCount: 1 });
  assert.deepEqual([await client.getMetadata(stream), await data(client.read(stream))], [{ $maxCount: 1 }, [2]]);
});

test("a delete checks the version", async () => {
  const stream = await filled(2);
  await assert.rejects(client.delete(stream, { expectedVersion: 0 }), { stream, currentVersion: 1 });
  await client.delete(stream, { expectedVersion: 1 });
  assert.deepEqual(await data(client.read(stream)), []);
});

test("a hard delete survives a lost response", async () => {
  const stream = newName();
  await new rill.Client(faulty("lose").url).delete(stream, { hard: true });
  await assert.rejects(client.append(stream, numbered(1)), rill.StreamDeletedError);
});

for (const fault of ["lose", "busy", "silent"]) {
  test(`a retried append is written once: ${fault}`, async () => {
    const [{ url, seen }, stream] = [faulty(fault), newName()];
    assert.equal((await new rill.Client(url, { timeoutMs: 500 }).append(stream, numbered(2))).version, 1);
    assert((await seen()).length >= 2);
    assert.deepEqual(await data(client.read(stream)), [0, 1]);
  });
}

test("retries end with the server's message", async () => {
  const impatient = new rill.Client(faulty("busy").url, { retryForMs: 0 });
  await assert.rejects(impatient.append(newName(), numbered(1)), { name: "UnavailableError", message: /Try again in a moment/ });
});

test("the next node replaces one that is down", async () => {
  assert.equal((await new rill.Client([dead, base], { retryForMs: 0 }).append(newName(), numbered(1))).version, 0);
});

test("a redirect is followed with credentials only to a listed node", async () => {
  const [{ url }, other] = [faulty("redirect"), faulty("none")];
  await take(new rill.Client([url, other.url, base], admin).read("$all"), 1);
  assert.deepEqual(await other.seen(), []);
  await assert.rejects(take(new rill.Client(url, admin).read("$all"), 1), /not one of this client's URLs/);
});

for (const fault of ["cut", "stall", "busy"]) {
  test(`a feed resumes without gap or duplicate: ${fault}`, async () => {
    const { url, seen } = faulty(fault);
    const feed = new rill.Client(url).follow(await filled(7), { last: 5, idleTimeoutMs: 300 });
    assert.deepEqual(await data(feed, 5), [2, 3, 4, 5, 6]);
    assert((await seen()).length >= 2);
  });
}

test("a feed catches up and continues live", async () => {
  for (const [after, expected] of [[1, [2, "new"]], ["end", ["new"]]]) {
    const stream = await filled(3);
    const onCaughtUp = () => client.append(stream, { type: "t", data: "new" });
    assert.deepEqual(await data(client.follow(stream, { after, onCaughtUp }), expected.length), expected);
  }
});

// A heartbeat would wake it after 15 seconds.
test("a signal ends a waiting feed", { timeout: 10_000 }, async () => {
  const stop = new AbortController();
  const onCaughtUp = () => setTimeout(() => stop.abort(), 50);
  assert.deepEqual(await take(client.follow(newName(), { signal: stop.signal, onCaughtUp })), []);
});

test("a feed starts over only with a callback", async () => {
  const stream = await filled(1);
  let calls = 0;
  assert.deepEqual(await data(client.follow(stream, { after: 9, onStartOver: () => calls++ }), 1), [0]);
  assert.equal(calls, 1);
  await assert.rejects(take(client.follow(stream, { after: 9 }), 1), /backup/);
});

test("a feed ends when its stream is hard-deleted", async () => {
  const stream = await filled(1);
  const onCaughtUp = () => client.delete(stream, { hard: true });
  await assert.rejects(take(client.follow(stream, { onCaughtUp })), rill.StreamDeletedError);
});

test("a feed ends when its permission is revoked", async () => {
  const stream = newName();
  const onCaughtUp = () => client.setMetadata(stream, { $acl: { $r: "$admins" } });
  await assert.rejects(take(new rill.Client(base).follow(stream, { onCaughtUp })), rill.AccessDeniedError);
});

test("a group is created once and can be deleted", async () => {
  const group = await newGroup();
  assert(!(await group.create()));
  await group.delete();
  await group.delete();
  await assert.rejects(group.receive(), rill.NotFoundError);
});

test("a group of $all takes a filter", async () => {
  const stream = newName();
  const group = client.group("$all", stream);
  await group.create({ start: "end", types: "odd", streams: [stream] });
  await client.append(stream, numbered(4));
  assert.deepEqual(await data(group.receive(9, { waitMs: 10_000 })), [1, 3]);
});

test("messages are acknowledged, delayed, parked and replayed", async () => {
  const group = await newGroup();
  const [first, second, third] = await group.receive(9);
  await group.ack(first);
  await group.retry(second, { afterMs: 3_600_000 });
  await group.park([third]);
  assert.deepEqual(await group.receive(9), []);
  await group.replayParked();
  assert.deepEqual(await data(group.receive(9, { waitMs: 10_000 })), [2]);
  assert.equal((await group.info()).unansweredMessageCount, 2);
});

test("a message is done once even if the response is lost", async () => {
  const [result, done] = [newName(), await (await newGroup()).receive()];
  await new rill.Client(faulty("lose").url).append(result, numbered(1), { done });
  await assert.rejects(client.append(result, numbered(1), { expectedVersion: rill.NO_STREAM, done }), rill.AlreadyDoneError);
  assert.deepEqual(await data(client.read(result)), [0]);
});

/** @param {rill.Group} group @returns {Promise<string[]>} */
async function reasons({ stream, name }) {
  const headers = { Accept: "application/json", Authorization: `Basic ${btoa("admin:changeit")}` };
  const response = await fetch(`${base}/subscriptions/${encodeURIComponent(stream)}/${encodeURIComponent(name)}/parked`, { headers });
  return (await response.json()).parked.map((each) => each.reason);
}

test("what the handler throws is the reason for parking", async () => {
  const [group, stop] = [await newGroup(), new AbortController()];
  await group.consume((message) => {
    if (message.data === 0) throw new TypeError(`a&b=+%\r\n\0<i>\ud800 ${"é".repeat(50_000)}`);
    if (message.data === 1) throw { code: 7 };
    stop.abort();
  }, { signal: stop.signal, onError: () => {} });
  assert.deepEqual(await reasons(group), [
    `Reached retry count of 1: TypeError: a&b=+% <i>\ufffd ${"é".repeat(237)}`, 'Reached retry count of 1: {"code":7}']);
});

test("a message is parked even if a proxy refuses the reason", async () => {
  const group = await newGroup();
  for (const fault of ["none", "wary"]) {
    const behind = new rill.Client(faulty(fault).url).group(group.stream, group.name);
    await behind.park(await behind.receive(), { reason: "no item" });
  }
  assert.deepEqual((await reasons(group)).map((each) => each.split("\n").pop()), ["no item", "Nacked from HTTP"]);
});

test("consume settles what the handler has not", async () => {
  const [group, stop, handled, errors] = [await newGroup(), new AbortController(), [], []];
  await group.consume(async (message) => {
    handled.push(message.data);
    if (message.data === 0) throw new Error("broken");
    if (message.data === 1) await group.retry(message, { afterMs: 3_600_000 });
    else stop.abort();
  }, { signal: stop.signal, onError: (error) => errors.push(error.message) });
  const info = await group.info();
  assert.deepEqual([handled, errors], [[0, 0, 1, 2], ["broken", "broken"]]);
  assert.deepEqual([info.parkedMessageCount, info.unansweredMessageCount], [1, 1]);
});

/** Has 0, 1 and 2 of one stream, then "other" of another. A second retry parks. */
async function newPinnedGroup() {
  const stream = await filled(3);
  await client.append(`${stream}b`, { type: "other", data: "other" });
  const group = client.group(`$ce-${stream.split("-")[0]}`, "pinned");
  assert(await group.create({ messageTimeoutMs: 0, maxRetries: 1, pinned: true }));
  return group;
}

function fail() {
  throw new Error("broken");
}

/** The data of `count` calls of a handler that does firstTime[data] once for each. */
async function calls(group, count, firstTime) {
  const [stop, handled] = [new AbortController(), []];
  const deadline = setTimeout(() => stop.abort(), 60_000);
  await group.consume(async (message) => {
    const isFirst = !handled.includes(message.data);
    if (handled.push(message.data) === count) stop.abort();
    if (isFirst) await firstTime[message.data]?.(message);
  }, { count: 9, signal: stop.signal, onError: () => {} });
  clearTimeout(deadline);
  return handled;
}

test("a pinned stream waits for a failed message", async () => {
  assert.deepEqual(await calls(await newPinnedGroup(), 5, { 0: fail }), [0, "other", 0, 1, 2]);
});

test("a pinned stream waits for a postponed message", async () => {
  const postpone = (message) => message.group.retry(message, { afterMs: 1000 });
  assert.deepEqual(await calls(await newPinnedGroup(), 5, { 1: postpone }), [0, 1, "other", 1, 2]);
});

test("a pinned stream does not wait for a parked message", async () => {
  const park = (message) => message.group.park(message);
  assert.deepEqual(await calls(await newPinnedGroup(), 4, { 0: park }), [0, 1, 2, "other"]);
});

test("waiting for a failed message uses up no retries", async () => {
  assert.deepEqual(await calls(await newPinnedGroup(), 7, { 0: fail, 1: fail, 2: fail }), [0, "other", 0, 1, 1, 2, 2]);
});

test("nothing waits for a failed message unless the group is pinned", async () => {
  assert.deepEqual(await calls(await newGroup(), 4, { 0: fail }), [0, 1, 2, 0]);
});

test("receive returns one message of each pinned stream", async () => {
  assert.deepEqual(await data((await newPinnedGroup()).receive(9)), [0, "other"]);
});

test("a group is created with a back-off", async () => {
  const group = client.group(newName(), "g");
  await group.create({ retryDelayMs: 500, maxRetryDelayMs: 8000 });
  const { config } = await group.info();
  assert.deepEqual([config.retryDelayMilliseconds, config.maxRetryDelayMilliseconds], [500, 8000]);
});

test("a stopped consumer returns its messages", async () => {
  const [group, stop] = [await newGroup(), new AbortController()];
  await group.consume(() => stop.abort(), { count: 3, signal: stop.signal });
  assert.deepEqual(await data(group.receive(9, { waitMs: 10_000 })), [1, 2]);
});

test("a consumer outlasts an outage", async () => {
  const [group, stop, errors] = [await newGroup(), new AbortController(), []];
  const impatient = new rill.Client(faulty("busy").url, { retryForMs: -1000 }); // Not even during the poll's second.
  await impatient.group(group.stream, group.name).consume(() => stop.abort(), {
    signal: stop.signal, onError: (error) => errors.push(error.name),
  });
  assert.deepEqual([errors, await data(group.receive(9))], [["UnavailableError"], [1, 2]]);
});

const newTag = () => `course:é &+%${randomUUID()}`;

/** To a new stream. Returns the position of the last. */
async function addTagged(tags, ...values) {
  return (await client.append(newName(), values.map((data) => ({ type: "t", data, tags })))).position;
}

test("tags join those in the metadata", async () => {
  for (const [$tags, data] of [[["z", "b"], {}], ["z, b,", Uint8Array.of(255)]]) {
    const [stream, tag, metadata] = [newName(), newTag(), Object.freeze({ by: "ann", $tags })];
    await client.append(stream, { type: "t", data, metadata, tags: [tag, "b"] });
    for (const [event] of [await client.query({ tags: tag }), await take(client.read(stream))]) {
      assert.deepEqual([event.data, event.tags, event.metadata], [data, ["b", tag, "z"], { by: "ann", $tags: ["z", "b", tag] }]);
    }
  }
});

test("tags cannot go into binary metadata", async () => {
  await assert.rejects(client.append(newName(), { type: "t", metadata: Uint8Array.of(254), tags: "a" }), /cannot be bytes/);
});

test("a query takes any item, any type and all tags", async () => {
  const [x, y] = [newTag(), newTag()];
  await client.append(newName(), [["a", x], ["b", [x, y]], ["c", y], ["c", x]].map(([type, tags], data) => ({ type, data, tags })));
  assert.deepEqual(await data(client.query({ tags: [x, y] })), [1]);
  assert.deepEqual(await data(client.query({ types: ["a", "c"], tags: x })), [0, 3]);
  assert.deepEqual(await data(client.query([{ types: "a", tags: x }, { tags: y }])), [0, 1, 2]);
});

test("a query keeps to its bounds", async () => {
  const tags = newTag();
  const last = await addTagged(tags, 0, 1, 2, 3);
  assert.deepEqual(await data(client.query({ tags }, { after: last - 3, before: last })), [1, 2]);
  assert.deepEqual(await data(client.query([], { after: last - 1 })), [3]);
  assert.deepEqual(await data(client.query({ tags }, { limit: 0 })), []);
});

test("a query reads as many pages as it needs", async () => {
  const [tags, values] = [newTag(), [...Array(1200).keys()]];
  const last = await addTagged(tags, ...values);
  const [forwards, backwards] = [await client.query({ tags }), await client.query({ tags }, { backwards: true })];
  assert.deepEqual([await data(forwards), (await data(backwards)).reverse()], [values, values]);
  assert.deepEqual([forwards.after, backwards.after], [last, last]);
  assert.deepEqual(await data(client.query({ tags }, { limit: 1001 })), values.slice(0, 1001));
});

test("a later page of a query asks for the position of the one before", async () => {
  const [tags, { url, seen }] = [newTag(), faulty("none")];
  const last = await addTagged(tags, ...Array(1001).keys());
  await new rill.Client(url, admin).query({ tags }, { backwards: true });
  assert.deepEqual((await seen()).map(({ headers }) => headers["es-minimumposition"]), [undefined, String(last)]);
});

test("a feed keeps its query when it reconnects", async () => {
  const [tags, { url, seen }] = [newTag(), faulty("cut")];
  for (const n of [0, 1, 2, 3]) await addTagged(tags, n).then(() => addTagged(newTag(), -1));
  assert.deepEqual(await data(new rill.Client(url, admin).follow("$all", { query: { tags } }), 4), [0, 1, 2, 3]);
  assert.equal((await seen()).length, 2);
});

test("a failed condition names the event and writes nothing", async () => {
  const [stream, other, tags, id] = [newName(), newName(), newTag(), randomUUID()];
  const { position } = await client.append(stream, { type: "taken", id, tags });
  await assert.rejects(client.append(other, { type: "t" }, { failIfEventsMatch: { tags } }),
    { name: "ConditionFailedError", status: 409, position, stream, number: 0, type: "taken", id });
  assert.deepEqual(await data(client.read(other)), []);
});

test("a misspelt or incomplete condition is refused", async () => {
  for (const options of [{ after: 0 }, { failIfEventMatches: [] }, { failIfEventsMatch: { tag: "a" } }]) {
    await assert.rejects(client.append(newName(), { type: "t" }, options), TypeError);
  }
});

test("a decision is made again with the event that got in first, which a replica must have", async () => {
  const [stream, tags, calls, { url, seen }] = [newName(), newTag(), [], faulty("none")];
  let rival;
  const result = await new rill.Client(url, admin).decide([{ tags }], async (events) => {
    calls.push(await data(events));
    rival ??= await client.append(stream, { type: "t", data: "rival", tags });
    return { stream, events: { type: "t", tags }, expectedVersion: events.length - 1 };
  });
  assert.deepEqual([calls, result[stream].version], [[[], ["rival"]], 1]);
  const { path, headers } = (await seen())[2];
  assert.deepEqual([path, headers["es-minimumposition"]], ["/query", String(rival.position)]);
});

test("deciding gives up after its attempts", async () => {
  const tags = newTag();
  await assert.rejects(client.decide({ tags }, async (events) => {
    await addTagged(tags, events.length);
    return [{ stream: newName(), events: { type: "t", data: "mine", tags } }];
  }, { maxAttempts: 3 }), rill.ConditionFailedError);
  assert.deepEqual(await data(client.query({ tags })), [0, 1, 2]);
});

test("racing decisions never overfill a course", async () => {
  const tags = newTag();
  const decision = ({ length }) => (length < 5 ? { stream: newName(), events: { type: "t", data: length, tags } } : undefined);
  const results = await Promise.all(Array.from({ length: 12 }, () => client.decide({ tags }, decision)));
  assert.equal(results.filter((result) => Object.keys(result).length).length, 5);
  assert.deepEqual(await data(client.query({ tags })), [0, 1, 2, 3, 4]);
});
