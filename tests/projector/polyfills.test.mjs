// The standard functions that KurrentDB has, whichever Node.js runs this.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import vm from "node:vm";

import { Engine } from "../../projector/engine/engine.mjs";
import { line } from "./lines.mjs";

/** @param {string} expression @param {import("../../projector/engine/engine.mjs").Dialect} dialect */
async function evaluate(expression, dialect = "kurrentdb") {
  const engine = new Engine("owner");
  await engine.load(`fromAll().when({$any: () => (${expression})})`, { dialect, emits: false, isNew: true, ends: false });
  const { fault, states } = await engine.handle([line("s", {})], async () => []).finally(() => engine.stop());
  return fault ? fault.message.split(":")[0] : states[0][1];
}

/** What Node.js 20 has by itself. @type {[string, unknown][]} */
const OF_2023 = [
  ["((a) => [a.toSorted(), a.toReversed(), a.toSpliced(1, 1, 7), a.toSpliced(1), a.with(-1, 0), a])([3, 1, 2])",
    [[1, 2, 3], [2, 1, 3], [3, 7, 2], [3], [3, 1, 0], [3, 1, 2]]],
  ["[...Int8Array.of(10, 9, 1).toSorted().toReversed().with(1, 255)]", [10, -1, 1]],
  [String.raw`["\ud83d\ude00", "a\ud83d"].flatMap((s) => [s.isWellFormed(), s.toWellFormed()])`, [true, "\u{1f600}", false, "a\ufffd"]],
];

for (const [expression, wanted] of /** @type {[string, unknown][]} */ ([
  ...OF_2023,
  ["[1].with(1, 0)", "RangeError"],
  ["Object.entries(Object.groupBy('abc', (_, i) => i === 1 ? '__proto__' : 'x'))", [["x", ["a", "c"]], ["__proto__", ["b"]]]],
  ["[...Map.groupBy([1, 2, 3], (n) => n % 2)]", [[1, [1, 3]], [0, [2]]]],
  ["['union', 'intersection', 'difference', 'symmetricDifference'].map((f) => [...new Set('abcd')[f](new Set('eca'))].join(''))",
    ["abcde", "ca", "bd", "bde"]],
  ["['isSubsetOf', 'isSupersetOf', 'isDisjointFrom'].map((f) => ['a', 'abc', 'x', 'bx'].filter((s) => new Set('ab')[f](new Set(s))))",
    [["abc"], ["a"], ["x"]]],
  ["new Set().union([1])", "TypeError"],
  ["[Object.keys(Promise.withResolvers()), Promise.try(() => 1) instanceof Promise]", [["promise", "resolve", "reject"], true]],
  ["[[1e20, 0.1, -1e20], [1e308, 1e308, -1e308], [5e-324, 5e-324]].map((a) => Math.sumPrecise(a))", [0.1, 1e308, 1e-323]],
  ["[5.05, 2049, 2051, 65519, 65520].map((n) => String(Math.f16round(n)))", ["5.05078125", "2048", "2052", "65504", "Infinity"]],
  ["((v) => (v.setFloat16(0, -2), [v.getUint16(0), v.getFloat16(0)]))(new DataView(new ArrayBuffer(2)))", [0xc000, -2]],
  ["[Uint8Array.fromBase64('Zm9v Yg==').toHex(), Uint8Array.fromHex('FBff').toBase64({alphabet: 'base64url'})]", ["666f6f62", "-_8="]],
  ["new Uint8Array(4).setFromBase64('Zm9vYmFy')", { read: 4, written: 3 }],
  ["Uint8Array.fromBase64('Zg=')", "SyntaxError"],
  ["new SharedArrayBuffer(3).byteLength", 3],
  ["[Array.prototype, Set.prototype, Object].flatMap(Object.keys)", []],
]))
  test(expression, async () => assert.deepEqual(await evaluate(expression), wanted));

test("what only Node.js 18 lacks is provided too", () => {
  const realm = vm.createContext();
  vm.runInContext(`for (const name of ["toSorted", "toReversed", "toSpliced", "with", "isWellFormed", "toWellFormed"])
    for (const type of [Array, String, Object.getPrototypeOf(Int8Array)]) delete type.prototype[name]`, realm);
  vm.runInContext(readFileSync(new URL("../../projector/engine/polyfills.js", import.meta.url), "utf8"), realm);
  for (const [expression, wanted] of OF_2023) assert.equal(JSON.stringify(vm.runInContext(expression, realm)), JSON.stringify(wanted));
});

test("eventstore4 gains none of them", async () => {
  const names = "[Object, Math, Set.prototype, Array.prototype].flatMap(Object.getOwnPropertyNames).join()";
  assert.deepEqual(await evaluate(`[${names}, typeof SharedArrayBuffer]`, "eventstore4"), [vm.runInNewContext(names), "undefined"]);
});
