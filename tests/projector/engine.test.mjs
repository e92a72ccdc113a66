// What sources can say, and what comes of it.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Engine, Exhausted } from "../../projector/engine/engine.mjs";
import { line } from "./lines.mjs";

/** @type {Engine[]} */
const started = [];
after(() => started.forEach((engine) => engine.stop()));

/** @param {string} source @param {object} [how] */
async function load(source, how = {}) {
  const engine = new Engine();
  started.push(engine);
  const response = await engine.load(source, { emits: true, isNew: true, ends: false, ...how });
  return { engine, ...response };
}

const noStates = async (/** @type {string[]} */ names) => names.map((name) => /** @type {[string, null]} */ ([name, null]));

/** Run a source over events. @param {string} source @param {string[]} lines */
async function run(source, lines) {
  const { engine, fault } = await load(source);
  assert.equal(fault, undefined);
  const outcome = await engine.handle(lines, noStates);
  engine.stop();
  return outcome;
}

const COUNT = ".when({$init: function () { return {n: 0} }, $any: function (s, e) { s.n++ }})";

test("each selector says what is read", async () => {
  for (const [source, wanted] of /** @type {[string, object][]} */ ([
    ["fromAll()", { allStreams: true, streams: [], categories: [] }],
    ["fromStream('a')", { streams: ["a"], categories: [] }],
    ["fromStreams('a', 'b')", { streams: ["a", "b"], categories: [] }],
    ["fromStreams(['a', 'b'])", { streams: ["a", "b"], categories: [] }],
    ["fromCategory('c')", { streams: [], categories: ["c"] }],
    ["fromCategories('c', 'd')", { streams: [], categories: ["c", "d"] }],
  ])) {
    const { engine, definition } = await load(source);
    engine.stop();
    assert.deepEqual(definition, { ...wanted, allEvents: true, events: [], options: {} });
  }
});

test("named handlers choose types, $any takes all", async () => {
  const named = await load("fromAll().when({a: function () {}, b: function () {}})");
  assert.deepEqual(named.definition?.events, ["a", "b"]);
  const special = await load("fromAll().when({$init() {}, $created() {}, $metadata() {}, '$@'() {}})");
  assert.deepEqual(special.definition?.events, ["$metadata", "$@"]);
  const any = await load("fromAll().when({a: function () {}, $any: function () {}})");
  assert.deepEqual(any.definition?.events, []);
});

test("handlers change a state, or return another", async () => {
  const source = "fromAll().when({$init: () => ({log: ''}), $any(s) { s.log += '*' }, a: (s) => ({log: s.log + 'a'})})";
  const { states } = await run(source, [line("s", {}, { type: "a" }), line("s", {}, { type: "b" })]);
  assert.deepEqual(states, [["", { log: "*a*" }]]);
});

test("a state is JSON from one event to the next, also within an answer", async () => {
  const source = "fromAll().when({$any: (s) => ({was: typeof s.at, at: new Date(0)})})";
  const { states } = await run(source, [line("s", {}), line("s", {})]);
  assert.deepEqual(states, [["", { was: "string", at: "1970-01-01T00:00:00.000Z" }]]);
});

test("each stream, or whatever is chosen, has a state", async () => {
  const lines = [line("a-1", { k: "x" }), line("a-2", { k: "x" }), line("a-1", {})];
  const byStream = await run(`fromCategory('a').foreachStream()${COUNT}`, lines);
  assert.deepEqual(byStream.states, [["a-1", { n: 2 }], ["a-2", { n: 1 }]]);
  const byKey = await run(`fromCategory('a').partitionBy(function (e) { return e.data.k })${COUNT}`, lines);
  assert.deepEqual(byKey.states, [["x", { n: 2 }]]);
});

/** Lines that tell of deletions. @param {string} stream */
const softly = (stream) => line(`$$${stream}`, {}, { type: "$metadata" }).replace('"data":{}', '"data":{"$tb":9223372036854775807}');
/** @param {string} stream */
const forGood = (stream) => line(stream, "", { type: "$streamDeleted" }).replace('"eventNumber":0', '"eventNumber":9223372036854775807');

test("a deleted stream's state is changed once, until the stream is there again", async () => {
  const source = "fromAll().foreachStream().when({$init: () => ({n: 0, gone: []}), $any(s) { s.n++ }, " +
    "$deleted(s, e) { s.gone.push([e.partition, e.isSoftDeleted]) }})";
  const { states, deleted } = await run(source,
    [line("a", {}), softly("a"), softly("a"), softly("b"), line("a", {}), forGood("a")]);
  assert.deepEqual(states, [["a", { n: 2, gone: [["a", true], ["a", false]] }]]);
  assert.deepEqual(deleted, ["a"]);
});

test("a state that is null is none, and starts over", async () => {
  const source = "fromAll().foreachStream().when({$init: () => ({n: 0}), $any(s) { s.n++ }, $deleted: () => null})";
  const dropped = await run(source, [line("a", {}), line("a", {}), softly("a")]);
  assert.deepEqual(dropped.states, [["a", null]]);
  const again = await run(source, [line("a", {}), line("a", {}), softly("a"), line("a", {})]);
  assert.deepEqual(again.states, [["a", { n: 1 }]]);
});

test("where nothing else is handled, each deletion of a stream is", async () => {
  const { writes } = await run("fromAll().foreachStream().when({$deleted(s, e) { emit('gone', 'gone', e.streamId) }})",
    [line("a", {}), softly("a"), softly("a"), line("a", {}), softly("a"), forGood("b")]);
  assert.deepEqual(writes.map(({ data }) => data), ["a", "a", "b"]);
});

test("$deleted needs a state for each stream", async () => {
  const { fault } = await load("fromAll().when({$deleted() {}})");
  assert.match(String(fault?.message), /needs foreachStream\(\)/);
});

test("what comes of events may be told with the next ones", async () => {
  const { engine } = await load(`fromAll().foreachStream()${COUNT}.outputState()`);
  const kept = await engine.handle([line("a", {}), line("b", {})], noStates, { mayKeep: true });
  assert.deepEqual([kept.isKept, kept.handled, kept.states], [true, 2, []]);
  const told = await engine.handle([line("a", {})], noStates);
  engine.stop();
  assert.deepEqual(told.states, [["a", { n: 2 }], ["b", { n: 1 }]]);
  assert.deepEqual(told.fresh, ["a", "b"]);
  assert.deepEqual(told.results.map(({ data }) => data), [{ n: 1 }, { n: 1 }, { n: 2 }]);
});

test("a fault has all told that came before it", async () => {
  const { engine } = await load("fromAll().when({$any(s, e) { if (e.data.n === 3) throw new Error('three'); return e.data }})");
  await engine.handle([line("s", { n: 1 }), line("s", { n: 2 })], noStates, { mayKeep: true });
  const told = await engine.handle([line("s", { n: 3 })], noStates, { mayKeep: true });
  engine.stop();
  assert.deepEqual([told.handled, told.fault?.message, told.states], [0, "Error: three", [["", { n: 2 }]]]);
});

test("an event tells of the link by which it came", async () => {
  const { engine } = await load("fromStream('links').when({$any: (s, e) => [e.linkMetadata, e.linkMetadataRaw]})");
  const link = line("links", "0@s", { type: "$>", metadata: { by: "x" } });
  const { states } = await engine.handle([line("s", {})], noStates, { links: [link] });
  engine.stop();
  assert.deepEqual(states, [["", [{ by: "x" }, '{"by":"x"}']]]);
});

test("one state can be shared by all partitions", async () => {
  const source = "options({biState: true}); fromCategory('a').foreachStream().when({$init: () => ({n: 0}), " +
    "$initShared: () => ({all: 0}), $any(s) { s[0].n++; s[1].all++; return s }})";
  const { states } = await run(source, [line("a-1", {}), line("a-2", {}), line("a-2", {})]);
  assert.deepEqual(states, [["a-1", { n: 1 }], ["a-2", { n: 2 }], ["", { all: 3 }]]);
});

test("results are transformed, and left out by a filter", async () => {
  const source = `fromAll()${COUNT}.filterBy((s) => s.n > 1).transformBy((s) => ({total: s.n}))`;
  const { states, results } = await run(source, [line("s", {}), line("s", {})]);
  assert.deepEqual(states, [["", { n: 2 }, { total: 2 }]]);
  assert.deepEqual(results.map(({ data }) => data), [{ total: 2 }]);
});

test("events are written with what caused them", async () => {
  const source = "fromAll().when({$any(s, e) { emit('t', 'made', {a: 1}, {m: 2}); linkTo('t', e); linkStreamTo('t', e.streamId) }})";
  const { writes } = await run(source, [line("s", {}, { number: 7, metadata: { $correlationId: "c" } })]);
  const causes = { $causedBy: writes[0].metadata.$causedBy, $correlationId: "c" };
  assert.match(causes.$causedBy, /^id-/);
  assert.deepEqual(writes, [
    { stream: "t", type: "made", data: { a: 1 }, metadata: { m: 2, ...causes } },
    { stream: "t", type: "$>", data: "7@s", isBytes: true, metadata: causes },
    { stream: "t", type: "$@", data: "s", isBytes: true, metadata: causes },
  ]);
});

test("a number may name a stream and a type", async () => {
  const source = "fromAll().when({$any(s, e) { emit(e.data.of, 7, {}); linkTo(e.data.of, e) }})";
  const { writes } = await run(source, [line("s", { of: 42 })]);
  assert.deepEqual(writes.map(({ stream, type }) => [stream, type]), [["42", "7"], ["42", "$>"]]);
});

test("a copy keeps numbers as they were written", async () => {
  const text = line("s", {}).replace('"data":{}', '"data":{"price":19.90,"of":[1,{}],"is":"a,b: {"}');
  const { writes } = await run("fromAll().when({$any(s, e) { copyTo('t', e) }})", [text]);
  assert.equal(writes[0].data, '{\n  "price": 19.90,\n  "of": [\n    1,\n    {}\n  ],\n  "is": "a,b: {"\n}');
});

test("an event's text is found, whatever stands in it", async () => {
  const data = { ",\"metadata\":": [1, "]\"}"] };
  const { states } = await run("fromAll().when({$any: (s, e) => [e.bodyRaw, e.metadataRaw]})",
    [line("s", data, { metadata: { by: "x" } })]);
  assert.deepEqual(states, [["", [JSON.stringify(data), '{"by":"x"}']]]);
});

test("a fault leaves out what its event had written", async () => {
  const source = "fromAll().when({$any(s, e) { emit('t', 'a', {});\n if (e.data.bad) e.data.no.way; return {} }})";
  const outcome = await run(source, [line("s", {}), line("s", { bad: true }, { number: 1 }), line("s", {})]);
  assert.equal(outcome.handled, 1);
  assert.equal(outcome.writes.length, 1);
  assert.deepEqual([outcome.fault?.line, outcome.fault?.event], [2, "1@s"]);
});

test("states that are not remembered are asked for", async () => {
  const { engine } = await load(`fromAll().foreachStream()${COUNT}`, { isNew: false });
  /** @type {string[]} */
  const asked = [];
  const { states } = await engine.handle([line("a", {}), line("b", {})], async (names) => {
    asked.push(...names);
    return [["a", { n: 5 }], ["b", null]];
  });
  assert.deepEqual(asked, ["a", "b"]);
  assert.deepEqual(states, [["a", { n: 6 }], ["b", { n: 1 }]]);
});

test("what is endless is ended", async () => {
  const { engine } = await load("fromAll().when({$any() { for (;;) ; }})");
  await assert.rejects(engine.handle([line("s", {})], noStates), Exhausted);
});

test("a source cannot make code of text, nor wait for what is to come", async () => {
  for (const body of ["Function('return 1')()", "eval('1')", "emit.constructor('return 1')()", "(async () => 1)()"]) {
    const { fault } = await run(`fromAll().when({$any: () => ${body}})`, [line("s", {})]);
    assert.match(fault?.message ?? "", /EvalError|asynchronous/);
  }
});

test("a source that changes what is built in harms itself alone", async () => {
  const source = "JSON.stringify = JSON.parse = null; Array.prototype.extra = Object.prototype.extra = function () {};" +
    `Error.prepareStackTrace = () => { throw 1 }; fromAll()${COUNT}`;
  const { states } = await run(source, [line("s", {})]);
  assert.deepEqual(states, [["", { n: 1 }]]);
});

test("data that is JSON comes as it is, whatever kind it has", async () => {
  const source = "fromAll().when({$any: (s, e) => [e.isJson, e.data, e.bodyRaw]})";
  for (const [text, seen] of /** @type {[string, unknown[]][]} */ ([
    ['"isJson":true,"data":"shipped"', [true, "shipped", '"shipped"']],
    ['"data":"shipped"', [false, null, "shipped"]],
    ['"data":5.0', [true, 5, "5.0"]],
    ['"data":null', [true, null, "null"]],
    ['"data":[1, {"data":2}]', [true, [1, { data: 2 }], '[1, {"data":2}]']],
    ['"dataBase64":"Y/xyw7x0"', [false, null, "c\ufffdr\u00fct"]],
  ])) {
    const { states } = await run(source, [line("s", 0).replace('"data":0', () => text)]);
    assert.deepEqual(states, [["", seen]]);
  }
});

test("metadata is found behind any data, and before the link", async () => {
  const source = "fromAll().when({$any: (s, e) => [e.metadata, e.metadataRaw, e.linkMetadata, e.linkMetadataRaw]})";
  const link = { streamId: 'l,"metadata":', eventNumber: 0, position: 9, metadata: { of: [1] } };
  const { states } = await run(source, [line("s", { metadata: "}" }, { metadata: { by: { x: 1 } }, link })]);
  assert.deepEqual(states, [["", [{ by: { x: 1 } }, '{"by":{"x":1}}', { of: [1] }, '{"of":[1]}']]]);
});

test("links that a projection wrote do not come back to it", async () => {
  const { engine } = await load("fromCategory('c').when({$any: (s, e) => e.eventId})", { name: "mine" });
  const by = (/** @type {string} */ name) => ({ link: { streamId: "c-all", eventNumber: 0, position: 9, metadata: { $projection: name } } });
  const lines = [line("c-1", {}), line("c-1", {}, by("other")), line("c-1", {}, by("mine"))];
  const { handled, states } = await engine.handle(lines, noStates);
  engine.stop();
  assert.deepEqual([handled, states], [3, [["", JSON.parse(lines[1]).eventId]]]);
});

test("with a category a link counts for the stream in which it lies", async () => {
  const by = (/** @type {object | null} */ metadata) => ({ link: { streamId: "item-7", eventNumber: 0, position: 9, metadata } });
  const lines = [line("all", {}, by(null)), line("all", {}, by({ $o: "other" })), line("all", {})];
  const partitions = async (/** @type {string} */ source) => (await run(`${source}.foreachStream()${COUNT}`, lines)).states.map(([name]) => name);
  assert.deepEqual(await partitions("fromCategory('item')"), ["item-7", "all"]);
  assert.deepEqual(await partitions("fromStreams('$ce-item', 'x')"), ["item-7", "all"]);
  assert.deepEqual(await partitions("fromStream('item-7')"), ["all", "other"]);
});

test("a result that has not changed is not told again", async () => {
  const of = (/** @type {number[]} */ values) => values.map((n) => line("s", { n }));
  const counted = await run("fromAll().when({a() {}, $any: (s, e) => e.data}).outputState()", of([1, 1, 2, 1]));
  assert.deepEqual(counted.results.map(({ data }) => data), [{ n: 1 }, { n: 2 }, { n: 1 }]);
  const source = "fromAll().when({$any: (s, e) => e.data}).filterBy(s => s.n > 0).transformBy(s => s.n > 1).outputState()";
  const changed = await run(source, of([1, 1, 2, 3, 0, 3]));
  assert.deepEqual(changed.results.map(({ data }) => data), [false, true, true]);
  const { engine } = await load(source, { isNew: false });
  const later = await engine.handle(of([4, 1]), async () => [["", { n: 3 }, false, true]]);
  engine.stop();
  assert.deepEqual(later.results.map(({ data }) => data), [false]);
});

test("an event whose partition has too long a name is a fault", async () => {
  for (const long of ["x".repeat(951), "\u20ac".repeat(317)]) {
    const lines = ["x".repeat(950), long].map((by) => line("s", { by }));
    const { states, fault } = await run(`fromAll().partitionBy(e => e.data.by)${COUNT}`, lines);
    assert.deepEqual(states.map(([name]) => name.length), [950]);
    assert.match(String(fault?.message), /longer than 950 bytes/);
  }
});

test("where an event's data say that something goes is passed on as it is", async () => {
  const source = "fromAll().when({$any(s, e) { emit(e.data.to, e.data.type, 1); linkTo(e.data.to, e) }})";
  const { fault, writes } = await run(source, [line("s", { to: "$settings", type: [5] }), line("s", {})]);
  assert.equal(fault, null);
  assert.deepEqual(writes.map(({ stream, type }) => [stream, type]), [["$settings", [5]], ["$settings", "$>"], [null, null], [null, "$>"]]);
});

test("an event's texts are members like the others", async () => {
  const source = "fromAll().when({$any: (s, e) => [Object.keys(e), {...e}.bodyRaw, Object.create(e).metadataRaw]})";
  const { states } = await run(source, [line("s", { a: 1 }, { metadata: { b: 2 } })]);
  const members = ["isJson", "data", "body", "bodyRaw", "eventType", "streamId", "sequenceNumber", "eventId", "created",
    "metadata", "metadataRaw", "linkMetadata", "linkMetadataRaw", "streamMetadata", "partition", "position"];
  assert.deepEqual(states, [["", [members, '{"a":1}', '{"b":2}']]]);
});

test("a state is remembered however many events it has had", async () => {
  const { engine } = await load(`fromAll().partitionBy(() => "x".repeat(950))${COUNT}`);
  const lines = Array(1000).fill(line("s", {}));
  let handled = 0;
  while (handled * 950 < 65 << 20) handled += (await engine.handle(lines, () => assert.fail("it has forgotten"))).handled;
  await engine.handle(lines, () => assert.fail("it has forgotten"));
});

test("an engine that has collected its garbage goes on, and the source cannot make it do so", async (t) => {
  /** @type {(() => void)[]} */
  const timers = [];
  const { engine } = await load("fromAll().when({$any: (s) => ({n: (s.n ?? 0) + 1, gc: typeof gc})})");
  const mock = t.mock.method(globalThis, "setTimeout", (/** @type {() => void} */ run) => (timers.push(run), { unref() {} }));
  await engine.handle([line("s", "x".repeat(300000))], noStates);
  mock.mock.restore();
  assert.equal(timers.length, 1);
  timers[0]();
  const { states } = await engine.handle([line("s", {})], noStates);
  assert.deepEqual(states, [["", { n: 2, gc: "undefined" }]]);
});
