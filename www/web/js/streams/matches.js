// Which members of an event's data a filter has matched, by the rules of store/events/comparison.h.

import { h } from "../dom.js";

/** @typedef {import("../widgets/json.js").Leaf} Leaf */

const CONDITION = /^(#?\/[^=]*?)([<>!]?=)(.*)$|^(#?\/.*)([<>])(.*)$/s;

/** @param {string} text */
export const isCondition = (text) => CONDITION.test(text);

/** A pointer that holds an operator is encoded, behind a #. @param {string} pointer @param {string} operator @param {string} operand */
export function conditionOf(pointer, operator, operand) {
  const encode = (/** @type {string} */ c) => (c === "!" ? "%21" : encodeURIComponent(c));
  return (/[<>=]|[!\s]$|[\n\r]/.test(pointer) ? `#${pointer.replace(/[%<>=!\s]/g, encode)}` : pointer) + operator + operand;
}

/** @param {string} condition */
export function partsOf(condition) {
  const [written = "", operator = "", operand = ""] = CONDITION.exec(condition)?.slice(1).filter((part) => part !== undefined) ?? [];
  const pointer = /[<>]/.test(operator) ? written.trim() : written;
  try {
    return { pointer: pointer.startsWith("#") ? decodeURIComponent(pointer.slice(1)) : pointer, operator, operand };
  } catch {
    return { pointer, operator, operand };
  }
}

/** @param {string} text @returns {[string, number]} its kind, and its place among those */
function ordinalOf(text) {
  if (/^[-+.\de]+$/i.test(text) && !Number.isNaN(Number(text))) return ["number", Number(text)];
  if (!/^\d{4}-\d\d-\d\d/.test(text)) return ["text", NaN];
  return ["time", Date.parse(/:.*[-+z]/i.test(text) || !text.includes(":") ? text : `${text}Z`)];
}

/** A pointer also selects the elements of an array. @param {string} pointer @param {Leaf} leaf */
export function selects(pointer, leaf) {
  const wanted = pointer.split("/"), own = leaf.pointer.split("/");
  if (own.length === wanted.length + 1) wanted.push("*");
  return own.length === wanted.length && own.every((part, i) => part === wanted[i] || (wanted[i] === "*" && /^\d+$/.test(part)));
}

/** @param {string} condition @param {Leaf} leaf */
export function satisfies(condition, leaf) {
  const { pointer, operator, operand } = partsOf(condition);
  if (!/[<>]/.test(operator)) return selects(pointer, leaf) && (leaf.value === operand) === (operator === "=");
  const [kind, own] = ordinalOf(leaf.value.trim()), [boundKind, bound] = ordinalOf(operand.trim());
  return selects(pointer, leaf) && kind === boundKind && operator.includes(own < bound ? "<" : own > bound ? ">" : "=");
}

/** @param {import("./filter.js").Filter} filter @param {Leaf} leaf */
export const isCompared = (filter, leaf) => filter.where.some((condition) => satisfies(condition, leaf));

/** @param {string} text */
export const mark = (text) => h("mark", { class: "match" }, text);

/** A text with marks where it has one of the words. @param {string} text @param {string[]} words */
export function markWords(text, words) {
  if (words.length === 0) return [text];
  const any = new RegExp(`(${words.map((word) => word.replace(/[^\w]/g, "\\$&")).join("|")})`);
  return text.split(any).map((part, i) => (i % 2 === 1 ? mark(part) : part));
}
