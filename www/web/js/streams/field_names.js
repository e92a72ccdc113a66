// From a field's name as a row shows it, such as address.street, to the node's condition on it.

import { excerpt } from "../widgets/viewer.js";
import { conditionOf, partsOf, satisfies } from "./matches.js";

const MAX_LABEL = 40; // characters
const COMPARISON = /^\s*([<>!]?=|[<>])\s*(.*)$/s;
const PLAIN_NAME = /^[\p{L}$_][\p{L}\p{N}$_-]*(\.[\p{L}\p{N}$_*-]+)*/u;

/**
 * @typedef {import("../widgets/json.js").Leaf} Leaf
 * @typedef {Leaf & { written: string }} Member written: its name and value, as they stand in the data
 * @typedef {{ name: string, pointer: string, leaf?: Leaf }} Field one of the names that a pointer goes by
 */

/** /items/0/sku as items.0.sku. @param {string} pointer */
export const labelOf = (pointer) => pointer.slice(1).replaceAll("/", ".").replaceAll("~1", "/").replaceAll("~0", "~");

/** @param {string} pointer */
export const shortLabelOf = (pointer) => excerpt(labelOf(pointer), MAX_LABEL);

/** Without its place in arrays; and its last name alone, as a short row shows it. @param {Leaf} leaf @returns {Field[]} */
function looseNamesOf(leaf) {
  const pointer = leaf.anyPointer.replace(/(.)\/\*$/s, "$1"), last = labelOf(pointer.slice(pointer.lastIndexOf("/")));
  return [labelOf(leaf.anyPointer), labelOf(pointer.replaceAll("/*/", "/")), last, leaf.name, leaf.name.slice(1, -1)].map((name) => ({ name, pointer, leaf }));
}

/** Whole names, and then those that several fields may share. @param {Leaf[]} leaves @param {import("./filter.js").Filter} filter @returns {Field[][]} */
function fieldsOf(leaves, { column, where }) {
  const inAddress = [...column, ...where.map((condition) => partsOf(condition).pointer)].map((pointer) => ({ pointer }));
  const whole = [...leaves.map((leaf) => ({ pointer: leaf.pointer, leaf })), ...inAddress]
    .flatMap((field) => [labelOf, shortLabelOf].map((nameOf) => ({ ...field, name: nameOf(field.pointer) })));
  return [whole, leaves.flatMap(looseNamesOf)];
}

/** A value may be copied with its quotes. @param {string} operand */
function unquoted(operand) {
  try {
    return operand.startsWith('"') ? String(JSON.parse(operand)) : operand;
  } catch {
    return operand;
  }
}

/** What a text that starts with a field's name asks of it; null: nothing. @param {string} text @param {Field} field */
function readAs(text, { name, pointer, leaf }) {
  if (name.trim() === "" || !text.startsWith(name.trim())) return null;
  const rest = text.slice(name.trim().length), [, operator, operand] = COMPARISON.exec(rest) ?? [];
  if (operator !== undefined) return conditionOf(pointer, operator, operand === leaf?.value ? operand : unquoted(operand));
  // A row has a blank between a name and its value.
  if (leaf !== undefined && /^\s/.test(rest) && rest.trim() === leaf.value) return conditionOf(pointer, "=", leaf.value);
  // A name that is not in the data as it stands cannot be searched for as a text.
  return rest === "" && !pointer.endsWith(`/${name}`) && !leaf?.name.includes(name) ? conditionOf(pointer, "!=", "") : null;
}

/**
 * The longest name counts.  Of fields that share it, one that the condition holds for comes first.
 * @param {string} text @param {Leaf[]} leaves of the rows that are shown @param {import("./filter.js").Filter} filter
 * @returns {string | null} null: the text names none of their fields
 */
export function findCondition(text, leaves, filter) {
  const readings = fieldsOf(leaves, filter).flatMap((fields, rank) => fields.flatMap((field) => {
    const condition = readAs(text, field);
    return condition === null ? [] : [{ condition, length: field.name.length, rank, holds: field.leaf !== undefined && satisfies(condition, field.leaf) }];
  }));
  return readings.sort((a, b) => b.length - a.length || a.rank - b.rank || Number(b.holds) - Number(a.holds))[0]?.condition ?? null;
}

/** The same for a field that no row shows, if the text looks like a comparison. @param {string} text */
export function guessCondition(text) {
  const [name = ""] = PLAIN_NAME.exec(text) ?? [];
  return COMPARISON.test(text.slice(name.length)) ? readAs(text, { name, pointer: `/${name.replaceAll(".", "/")}` }) : null;
}
