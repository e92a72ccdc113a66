// JSON shown as it was written: reindented and coloured token by token, never
// parsed into values, so that 0.10 and 12345678901234567890 stay what they are.

import { h } from "../dom.js";

const TOKEN = /\s+|("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(-?\d[\d.eE+-]*)|(true|false|null)|./gs;
const MOST_INDENTS = 32;

/** The members of an object, each as the text that stands there. @param {string} text @returns {Record<string, string>} */
export function members(text) {
  /** @type {Record<string, string>} */
  const found = {};
  let depth = 0, name, from;
  for (const { 0: all, 1: string, 2: colon, index } of text.matchAll(TOKEN)) {
    if ("{[".includes(all)) depth++;
    if ("}]".includes(all)) depth--;
    const isOuter = depth === 1;
    if (name !== undefined && (depth === 0 || (isOuter && all === ","))) found[name] = text.slice(from, index);
    if (!isOuter || colon === undefined) continue;
    name = JSON.parse(string);
    from = index + all.length;
  }
  return found;
}

/**
 * @typedef {{ pointer: string, anyPointer: string, name: string, text: string, at: number, value: string }} Leaf a value that contains no other.
 *   anyPointer: with * for each place in an array; name and text: as they are written; name: empty in an array; at: the offset of the text; value: a string without its escapes
 */

/** Those of an object or array in valid JSON that begin within its first characters. @param {string} json @param {number} max */
export function leaves(json, max) {
  /** @type {Leaf[]} */
  const found = [];
  /** @type {(string | number)[]} */
  const path = [];
  let name = "";
  for (const { 0: text, 1: string, 2: colon, index: at = 0 } of json.matchAll(TOKEN)) {
    const last = path.at(-1);
    if (at > max) break;
    if (colon !== undefined) path[path.length - 1] = JSON.parse(name = string).replaceAll("~", "~0").replaceAll("/", "~1");
    else if (text === "{" || text === "[") path.push(text === "[" ? 0 : "");
    else if (text === "}" || text === "]") path.pop();
    else if (text === "," && typeof last === "number") path[path.length - 1] = last + 1;
    else if (text !== "," && text.trim() !== "")
      found.push({ pointer: `/${path.join("/")}`, anyPointer: `/${path.map((part) => (typeof part === "number" ? "*" : part)).join("/")}`,
        name: typeof last === "number" ? "" : name, text, at, value: string ? JSON.parse(string) : text });
  }
  return found;
}

/** @param {string} text */
export function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Valid JSON as indented lines.  Only as much is read as the caller asks for. @param {string} text */
export function* indented(text) {
  let line = "", depth = 0, wasOpened = false;
  for (const [all, string, colon] of text.matchAll(TOKEN)) {
    if (all.trim() === "") continue;
    const closes = all === "}" || all === "]";
    if (closes) depth--;
    // An empty object or array stays on its line.
    if (closes !== wasOpened || line.endsWith(",")) {
      yield `${line}\n`;
      line = "  ".repeat(Math.min(depth, MOST_INDENTS));
    }
    line += colon === undefined ? all : `${string}: `;
    wasOpened = all === "{" || all === "[";
    if (wasOpened) depth++;
  }
  yield line;
}

/** Whole lines of JSON as text and coloured spans. @param {string} lines */
export function coloured(lines) {
  const out = document.createDocumentFragment();
  let done = 0;
  for (const { 0: all, 1: string, 2: colon, 3: number, 4: word, index } of lines.matchAll(TOKEN)) {
    const kind = colon ? "name" : string ? "string" : number ? "number" : word ? "word" : "";
    if (kind === "") continue;
    const token = string ?? all;
    out.append(lines.slice(done, index), h("span", { class: `j-${kind}` }, token));
    done = index + token.length;
  }
  out.append(lines.slice(done));
  return out;
}
