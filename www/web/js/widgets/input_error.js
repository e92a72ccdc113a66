// What the node, or the browser, finds wrong in a text: told at the line.

import { fill, h } from "../dom.js";

const AROUND = 80; // characters of a line that are shown on each side of a mistake

/** @typedef {{ line: number, column: number }} Spot both count from 1 */

/** Where a sentence says that something is wrong. @param {string} message @returns {Spot | null} */
export function spotOf(message) {
  const [, line, column] = /line (\d+),? column (\d+)/i.exec(message) ?? [];
  return line === undefined ? null : { line: Number(line), column: Number(column) };
}

/** Why a text is no JSON; empty: it is. @param {string} text */
export function jsonMistake(text) {
  try {
    JSON.parse(text);
    return "";
  } catch (error) {
    const { message } = /** @type {Error} */ (error);
    const at = /position (\d+)/.exec(message);
    if (spotOf(message) !== null || at === null) return message;
    const lines = text.slice(0, Number(at[1])).split("\n");
    return `${message.replace(/ in JSON at position.*/, "")}: line ${lines.length}, column ${lines[lines.length - 1].length + 1}`;
  }
}

/**
 * Say what is wrong below a field, with the line, and go there.
 * @param {HTMLTextAreaElement} field @param {Element} place @param {string} message
 * @param {Spot | null} [spot] otherwise the one that the message names
 */
export function showMistake(field, place, message, spot = spotOf(message)) {
  const lines = field.value.split("\n");
  const line = spot === null ? undefined : lines[spot.line - 1];
  field.setAttribute("aria-invalid", "true");
  field.addEventListener("input", () => {
    field.removeAttribute("aria-invalid");
    fill(place);
  }, { once: true });
  if (spot === null || line === undefined) {
    fill(place, message);
    field.focus();
    return;
  }
  const at = spot.column - 1;
  fill(place, message, h("code", { class: "line" }, h("span", { class: "dim" }, `${spot.line} `), at > AROUND ? "…" : null, line.slice(Math.max(0, at - AROUND), at),
    h("mark", null, line.slice(at, at + AROUND) || " "), line.length > at + AROUND ? "…" : null));
  const begin = lines.slice(0, spot.line - 1).reduce((sum, l) => sum + l.length + 1, 0);
  field.focus();
  field.setSelectionRange(begin + at, begin + line.length);
}
