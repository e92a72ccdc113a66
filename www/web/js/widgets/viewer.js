// Text of any size in a box: the first part at once, the rest on request.  Laying out
// megabytes takes a browser minutes, so the text is split into blocks, and only those
// that are scrolled into view are laid out and coloured.

import { h } from "../dom.js";
import { coloured, indented, isJson } from "./json.js";
import { bytes } from "./size.js";

/** Characters in a block; a text with more is long. */
export const BLOCK = 6000;

/** @typedef {{ text: string, isCut: boolean }} Block isCut: it is a piece of one long line */

/** @param {string} line @returns {Generator<Block>} */
function* pieces(line) {
  for (let from = 0, to; from < line.length; from = to) {
    to = from + BLOCK;
    // A surrogate pair stays together.
    if ((line.codePointAt(to - 1) ?? 0) > 0xffff) to++;
    yield { text: line.slice(from, to), isCut: true };
  }
}

/** @param {Iterable<string>} lines @returns {Generator<Block>} */
function* blocks(lines) {
  let text = "";
  for (const line of lines) {
    if (text !== "" && text.length + line.length > BLOCK) {
      yield { text, isCut: false };
      text = "";
    }
    if (line.length > BLOCK) yield* pieces(line);
    else text += line;
  }
  if (text !== "") yield { text, isCut: false };
}

/** @param {string} text */
function* linesOf(text) {
  for (const [line] of text.matchAll(/[^\n]*\n|[^\n]+/g)) yield line;
}

/** A block that is not in view yet. @param {Block} block @param {boolean} hasColours */
function deferred({ text, isCut }, hasColours) {
  const element = h("span", { class: "block deferred" }, text);
  element.style.containIntrinsicHeight = `auto ${isCut ? BLOCK / 120 : text.split("\n").length - 1}lh`;
  if (!hasColours || isCut) return element;
  element.addEventListener("contentvisibilityautostatechange", (event) => {
    if (!(/** @type {ContentVisibilityAutoStateChangeEvent} */ (event).skipped) && element.childElementCount === 0) element.replaceChildren(coloured(text));
  });
  return element;
}

/**
 * JSON is indented and coloured, other text is shown as it is.
 * @param {string} text
 * @param {{ isRaw?: boolean, isWhole?: boolean }} [how] isRaw: also JSON as it is; isWhole: all of it at once
 */
export function viewer(text, { isRaw = false, isWhole = false } = {}) {
  const hasColours = !isRaw && isJson(text);
  const rest = blocks(hasColours ? indented(text) : linesOf(text));
  const pre = h("pre", { tabindex: "0" }), element = h("div", { class: "viewer" }, pre);
  let next = rest.next();
  for (let shown = 0; !next.done && shown < BLOCK / 2; next = rest.next()) {
    pre.append(h("span", { class: "block" }, hasColours && !next.value.isCut ? coloured(next.value.text) : next.value.text));
    shown += next.value.text.length;
  }
  if (next.done) return element;

  const more = h("p", { class: "rest" }, h("span", { class: "dim" }, `Showing the first part of ${bytes(new Blob([text]).size)}.`),
    h("button", { type: "button", onclick: () => {
      showAll();
      pre.focus();
    } }, "Show all"));

  function showAll() {
    for (; !next.done; next = rest.next()) pre.append(deferred(next.value, hasColours));
    element.classList.add("whole");
    more.remove();
  }

  element.append(more);
  if (isWhole) showAll();
  return element;
}

/** The beginning of a text, on one line. @param {string} text @param {number} [max] characters */
export function excerpt(text, max = 160) {
  const line = text.slice(0, 3 * max).replace(/\s+/g, " ");
  return line.length > max || text.length > 3 * max ? `${line.slice(0, max)}…` : line;
}
