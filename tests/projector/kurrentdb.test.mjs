// What a source computes in KurrentDB's dialect; engine.test.mjs has Event Store 4's, and what both share.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Engine } from "../../projector/engine/engine.mjs";
import { line } from "./lines.mjs";

/** Run a source over events. @param {string} source @param {string[]} lines @param {object} [how] */
async function run(source, lines, how = {}) {
  const engine = new Engine();
  try {
    const { definition, fault } = await engine.load(source,
      { name: "p", dialect: "kurrentdb", emits: true, isNew: true, ends: false, ...how });
    assert.equal(fault, undefined);
    const outcome = await engine.handle(lines, () => assert.fail("it knows all states"));
    assert.equal(outcome.fault, null);
    return { definition, ...outcome, state: outcome.states[0]?.[1], final: (await engine.results()).results };
  } finally {
    engine.stop();
  }
}

const COUNT = ".when({$init: () => ({n: 0}), $any(s) { s.n++ }})";
const typed = (/** @type {string[]} */ ...types) => types.map((type) => line("s", {}, { type }));
const sentAsJson = (/** @type {boolean} */ is, /** @type {unknown} */ data) => line("s", data).replace(',"data"', `,"sentAsJson":${is},"data"`);
/** @param {string} stream */
const softly = (stream) => line(`$$${stream}`, {}, { type: "$metadata" }).replace('"data":{}', '"data":{"$tb":9223372036854775807}');

test("an event has KurrentDB's members", async () => {
  const one = line("c-1", { a: 1 }, { number: 2 });
  const { state } = await run("fromCategory('c').foreachStream().when({$any: (s, e) => e})", [one]);
  assert.deepEqual(state, {
    partition: "c-1", created: "2026-12-22T08:00:00.0000000Z", bodyRaw: '{"a":1}', metadataRaw: null, streamId: "c-1",
    eventId: JSON.parse(one).eventId, eventType: "happened", linkMetadataRaw: null, isJson: true, category: "c",
    sequenceNumber: 2, body: { a: 1 }, data: { a: 1 }, metadata: null, linkMetadata: null });
});

test("the content type says whether an event has data", async () => {
  const source = "fromAll().when({$init: () => [], $any(s, e) { s.push([e.isJson, typeof e.data, e.bodyRaw, e.metadata]) }})";
  const { state } = await run(source, [line("s", "text", { metadata: '{"m":1}' }), line("s", ""), sentAsJson(false, { a: 1 })]);
  assert.deepEqual(state, [[false, "undefined", "text", { m: 1 }], [false, "undefined", null, null], [false, "undefined", '{"a":1}', null]]);
});

test("an event that claims to be JSON and is not is skipped", async () => {
  const source = `fromAll().partitionBy((e) => e.data.of)${COUNT}`;
  const { states } = await run(source, [sentAsJson(true, ""), sentAsJson(true, "{broken"), line("s", { of: "a" })]);
  assert.deepEqual(states, [["a", { n: 1 }]]);
});

test("one handler runs for an event, and $any only if it stands last", async () => {
  const [own, any] = ["a: (s) => s + 'a'", "$any: (s) => s + '*'"];
  const last = await run(`fromAll().when({$init: () => '', ${own}, ${any}})`, typed("a", "b"));
  assert.deepEqual([last.state, last.logs], ["a*", []]);
  const first = await run(`fromAll().when({$init: () => '', ${any}, ${own}})`, typed("a", "b"));
  assert.deepEqual([first.state, first.definition?.events], ["a", ["a"]]);
  assert.match(first.logs[0], /\$any is never called/);
});

test("without a handler for events, the last one is the state", async () => {
  for (const rest of ["", ".when()", ".when({})", ".when({$init: () => 0, note: 'no function'})"])
    assert.deepEqual((await run(`fromAll()${rest}`, [line("s", { n: 1 })])).state, { n: 1 });
  assert.equal((await run("fromAll()", [line("s", "text")])).state, "text");
});

test("$created changes a state, also without partitions, and cannot replace it", async () => {
  const source = "fromAll().when({$created(s, e) { s.first = e.eventType; return 0 }, $any() {}})";
  assert.deepEqual((await run(source, typed("a", "b"))).state, { first: "a" });
});

test("$deleted gets the stream's name, whether or not that has a state", async () => {
  const source = "fromAll().foreachStream().when({$any(s) { s.seen = 1 }, $deleted(s, ...rest) { s.gone = rest; return null }})";
  const { states } = await run(source, [line("a", {}), softly("a"), softly("b")]);
  assert.deepEqual(states, [["a", { seen: 1, gone: [null, "a", false] }], ["b", { gone: [null, "b", false] }]]);
});

test("a deletion is an event for fromAll() alone", async () => {
  assert.deepEqual((await run(`fromAll()${COUNT}`, [softly("c-1")])).state, { n: 1 });
  for (const dialect of ["kurrentdb", "eventstore4"])
    assert.deepEqual((await run(`fromCategory('c')${COUNT}`, [softly("c-1")], { dialect })).states, []);
});

test("a partition is named by a string or a number, and chosen only for handled types", async () => {
  const lines = [7, "", true, {}, null].map((of) => line("s", { of }, { type: "a" })).concat(line("s", "text"));
  const { states } = await run("fromAll().partitionBy((e) => e.data.of).when({a: () => 1})", lines);
  assert.deepEqual(states, [["7", 1], ["", 1]]);
});

test("a state stays as it is while its partition does", async () => {
  const source = "fromAll().when({$init: () => ({ids: new Set()}), $any(s, e) { s.n = BigInt(s.ids.add(e.eventType).size) }})";
  assert.deepEqual((await run(source, typed("a", "b", "a"))).state, { ids: {}, n: "2" });
});

test("$initShared makes a pair of states, which transforms get too", async () => {
  const source = "fromAll().foreachStream().when({$init: () => 0, $initShared: () => 10, $any: ([a, b]) => [a + 1, b + 1]})" +
    ".transformBy(([a, b]) => a * b)";
  assert.deepEqual((await run(source, [line("a", {}), line("b", {})])).states, [["a", 1, 11], ["b", 1, 12], ["", 12]]);
});

test("a result is removed when a filter says anything but true", async () => {
  const lines = [false, true, 1, false, true].map((ok) => line("s", { ok }));
  const { results } = await run("fromAll().when({$any: (s, e) => e.data}).filterBy((s) => s.ok)", lines);
  assert.deepEqual(results.map(({ data }) => data), [{ ok: true }, null, { ok: true }]);
});

test("partitions with results are listed once", async () => {
  const { writes } = await run(`fromAll().foreachStream()${COUNT}.outputState()`, [line("a", {}), line("b", {}), line("a", {})]);
  assert.deepEqual(writes.map(({ stream, type, data }) => [stream, type, data]),
    ["a", "b"].map((name) => ["$projections-p-partitions", "$partition", name]));
});

test("a projection that ends has all its results in one stream", async () => {
  const { final } = await run(`fromAll().foreachStream()${COUNT}`, [line("a", {}), line("b", {}), line("b", {})], { ends: true });
  assert.deepEqual(final, [{ partition: "", data: { n: 1 } }, { partition: "", data: { n: 2 } }]);
});

test("what is emitted has its place, and the correlation id that the handler gives", async () => {
  const source = "fromStream('s').when({$any(s, e) { emit('t', 'a', {}); linkTo('t', e, {$correlationId: 'own', $causedBy: 'x'}) }})";
  const cause = line("s", {}, { number: 7, metadata: { $correlationId: "c" } });
  const { writes } = await run(source, [cause], { feed: "s" });
  assert.deepEqual(writes.map(({ metadata }) => metadata),
    ["c", "own"].map(($correlationId) => ({ $s: { s: 7 }, $causedBy: JSON.parse(cause).eventId, $correlationId })));
});

test("sources may use KurrentDB's other ways to say things", async () => {
  const source = "options({RESULTSTREAMNAME: 'r'}); fromCategory(['a', 'b']); on_event('x', () => 'x'); on_any((s) => s + '*')";
  const { definition, state } = await run(source, typed("x", "y"));
  assert.deepEqual([definition?.categories, definition?.options.resultStreamName, state], [["a", "b"], "r", "x*"]);
});

test("auto is Event Store 4's dialect only for a source that needs it", async () => {
  const seen = async (/** @type {string} */ more) =>
    (await run(`fromAll().when({$any: (s, e) => ({n: e.sequenceNumber, data: e.data, ${more}})})`, [line("s", "text")], { dialect: "auto" })).state;
  assert.deepEqual(await seen(""), { n: 0, data: null });
  assert.deepEqual(await seen("of: e.streamMetadata"), { n: "0", data: null, of: {} });
});
