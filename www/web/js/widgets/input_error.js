// Errors that the node or the browser finds in a text, shown with their line.

import { fill, h } from "../dom.js";

const AROUND = 80; // characters of a line that are shown on each side of an error

/** @typedef {{ line: number, column: number }} Location both count from 1 */

/** The line and column that an error message names. @param {string} message @returns {Location | null} */
export function locationOf(message) {
  const [, line, column] = /line (\d+),? column (\d+)/i.exec(message) ?? [];
  return line === undefined ? null : { line: Number(line), column: Number(column) };
}

/** Why a text is no JSON; empty: it is. @param {string} text */
export function jsonError(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    const { message } = /** @type {Error} */ (error);
    const at = /position (\d+)/.exec(message);
    if (locationOf(message) !== null || at === null) return message;
    const lines = text.slice(0, Number(at[1])).split("\n");
    return `${message.replace(/ in JSON at position.*/, "")}: line ${lines.length}, column ${lines[lines.length - 1].length + 1}`;
  }
}

/**
 * Show an error below a field, with the line, and go there.
 * @param {HTMLTextAreaElement} field @param {Element} container @param {string} message
 * @param {Location | null} [where] otherwise the one that the message names
 */
export function showInputError(field, container, message, where = locationOf(message)) {
  const lines = field.value.split("\n");
  const line = where === null ? undefined : lines[where.line - 1];
  field.setAttribute("aria-invalid", "true");
  field.addEventListener("input", () => {
    field.removeAttribute("aria-invalid");
    fill(container);
  }, { once: true });
  if (where === null || line === undefined) {
    fill(container, message);
    field.focus();
    return;
  }
  const at = where.column - 1;
  fill(container, message, h("code", { class: "line" }, h("span", { class: "dim" }, `${where.line} `), at > AROUND ? "…" : null, line.slice(Math.max(0, at - AROUND), at),
    h("mark", null, line.slice(at, at + AROUND) || " "), line.length > at + AROUND ? "…" : null));
  const begin = lines.slice(0, where.line - 1).reduce((sum, l) => sum + l.length + 1, 0);
  field.focus();
  field.setSelectionRange(begin + at, begin + line.length);
}
