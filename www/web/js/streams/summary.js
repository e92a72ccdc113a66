// An event's data in a row: the members that tell it from its neighbors.  Each name is a link that makes it a column.

import { fill, h } from "../dom.js";
import { isJson, leaves } from "../widgets/json.js";
import { excerpt } from "../widgets/viewer.js";
import { labelOf, shortLabelOf } from "./field_names.js";
import { conditionOf, isCompared, mark, markWords, selects } from "./matches.js";
import { UUID } from "./search.js";

const SHORT = 60; // characters of data that is shown as it was written
const MAX_MEMBERS = 8;
const MAX_VALUE = 40; // characters
const MAX_SCANNED = 20000; // likewise, of an event
const TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:/;

/**
 * @typedef {import("../widgets/json.js").Leaf} Leaf
 * @typedef {import("./filter.js").Filter} Filter
 * @typedef {{ stream: string, data: string, members: Map<string, Leaf>, shown?: string }} Subject
 */

/** The part of a long text around the first of the words. @param {string} text @param {string[]} words @param {number} [max] */
function around(text, words, max) {
  const at = words.map((word) => text.indexOf(word)).find((i) => i >= 0) ?? 0;
  return markWords(at > MAX_VALUE / 2 && text.length > MAX_VALUE ? `…${excerpt(text.slice(at - MAX_VALUE / 4), max)}` : excerpt(text, max), words);
}

/** The members that have one value in all of these events that have them. @param {Subject[]} subjects */
function findConstants(subjects) {
  /** @type {Map<string, string>} */
  const first = new Map();
  const repeated = new Set(), varying = new Set();
  for (const { members } of subjects)
    for (const { pointer, text } of members.values())
      if (first.has(pointer)) (first.get(pointer) === text ? repeated : varying).add(pointer);
      else first.set(pointer, text);
  return new Set([...repeated].filter((pointer) => !varying.has(pointer)));
}

export class Summaries {
  filter;
  addressWith;
  /** @type {WeakMap<Element, Subject>} */
  #subjects = new WeakMap();

  /** @param {Filter} filter @param {(changes: Partial<Filter>) => string} addressWith that of this page, but for the changes */
  constructor(filter, addressWith) {
    this.filter = filter;
    this.addressWith = addressWith;
  }

  /** An event's cells in the chosen columns, and its summary, which draw() fills. @param {string} stream @param {string} data */
  add(stream, data) {
    const all = /^\s*[[{]/.test(data) && isJson(data) ? leaves(data, MAX_SCANNED) : [];
    const members = new Map(all.map((leaf) => [leaf.pointer, leaf])), summary = h("code", { class: "summary" });
    this.#subjects.set(summary, { stream, data, members });
    return { summary, cells: this.filter.column.map((pointer) => this.#cell(pointer, [...members.values()])) };
  }

  /** @param {string} pointer @param {Leaf[]} all */
  #cell(pointer, all) {
    const values = all.filter((leaf) => selects(pointer, leaf)).slice(0, MAX_MEMBERS).map((leaf) => {
      const where = [...new Set([...this.filter.where, conditionOf(pointer, "=", leaf.value)])];
      if (leaf.text === "null") return leaf.text;
      return h("a", { class: "quiet", href: this.addressWith({ where }), title: "Show only events with this value" }, this.#value(leaf));
    });
    return h("td", { class: "column", "data-head": labelOf(pointer) }, values.map((value, i) => [i > 0 && ", ", value]));
  }

  heads() {
    return this.filter.column.map((pointer) => h("th", { scope: "col", class: "column" }, labelOf(pointer), " ",
      h("a", { href: this.addressWith({ column: this.filter.column.filter((each) => each !== pointer) }),
        "aria-label": `Remove the column ${labelOf(pointer)}` }, "×")));
  }

  /** @param {Leaf} leaf */
  #value(leaf) {
    const { contains } = this.filter, text = leaf.value || leaf.text;
    return isCompared(this.filter, leaf) ? mark(excerpt(text, MAX_VALUE)) : around(text, contains, MAX_VALUE + contains.join("").length);
  }

  /** @param {Leaf} leaf @param {string} text */
  #name({ pointer }, text) {
    const href = this.addressWith({ column: [...new Set([...this.filter.column, pointer])] });
    return h("a", { href, title: "Show as a column" }, markWords(text, this.filter.contains));
  }

  /** @param {Leaf} leaf */
  #isMatch(leaf) {
    return isCompared(this.filter, leaf) || this.filter.contains.some((word) => leaf.value.includes(word) || leaf.name.includes(word));
  }

  /**
   * Matches come first, then what has changed since the stream's event before.  Ids and times tell a reader least.
   * @param {Subject} subject @param {Subject | undefined} older @param {Set<string>} constants
   */
  #choose({ stream, members }, older, constants) {
    const rank = (/** @type {Leaf} */ leaf) => {
      if (this.#isMatch(leaf)) return 0;
      const isSame = older?.stream === stream && older.members.get(leaf.pointer)?.text === leaf.text;
      return 1 + 2 * Number(isSame) + Number(UUID.test(leaf.value) || TIME.test(leaf.value));
    };
    const all = [...members.values()].filter(({ pointer }) => !this.filter.column.includes(pointer)).map((leaf) => ({ leaf, rank: rank(leaf) }));
    const differing = all.filter((each) => each.rank === 0 || !constants.has(each.leaf.pointer));
    return (differing.length > 0 ? differing : all).sort((a, b) => a.rank - b.rank).slice(0, MAX_MEMBERS).map(({ leaf }) => leaf);
  }

  /** @param {Subject} subject */
  #asWritten({ data, members }) {
    const parts = [];
    let done = 0;
    const add = (/** @type {number} */ at, /** @type {string} */ text, /** @type {HTMLElement} */ element) => {
      parts.push(markWords(data.slice(done, at), this.filter.contains), element);
      done = at + text.length;
    };
    for (const leaf of [...members.values()].sort((a, b) => a.at - b.at)) {
      if (leaf.name !== "") add(data.lastIndexOf(leaf.name, leaf.at - 1), leaf.name, this.#name(leaf, leaf.name));
      if (isCompared(this.filter, leaf)) add(leaf.at, leaf.text, mark(leaf.text));
    }
    parts.push(markWords(data.slice(done), this.filter.contains));
    return parts;
  }

  /** @param {Subject} subject @param {Leaf[]} chosen */
  #contents(subject, chosen) {
    if (subject.data.length <= SHORT) return this.#asWritten(subject);
    if (chosen.length === 0) return around(subject.data, this.filter.contains);
    return chosen.map((leaf) => [h("span", { class: "member" }, this.#name(leaf, shortLabelOf(leaf.pointer)), " ", this.#value(leaf)), " "]);
  }

  /** The members of all rows. @param {Element} body @returns {import("./field_names.js").Member[]} */
  leavesIn(body) {
    return [...body.querySelectorAll(".summary")].flatMap((element) => this.#subjects.get(element) ?? []).flatMap(({ data, members }) =>
      [...members.values()].map((leaf) => ({ ...leaf, written: data.slice(data.lastIndexOf(leaf.name, leaf.at), leaf.at + leaf.text.length) })));
  }

  /** After rows have been added.  Those that stay the same are left alone, with their focus. @param {Element} body */
  draw(body) {
    const elements = [...body.querySelectorAll(".summary")];
    const subjects = elements.map((element) => /** @type {Subject} */ (this.#subjects.get(element))), constants = findConstants(subjects);
    subjects.forEach((subject, i) => {
      const chosen = subject.data.length <= SHORT ? [] : this.#choose(subject, subjects[i + 1], constants);
      const shown = chosen.map((leaf) => leaf.at).join();
      if (shown !== subject.shown) fill(elements[i], this.#contents(subject, chosen));
      subject.shown = shown;
    });
  }
}
