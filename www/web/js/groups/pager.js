// Pages through a list of a group's messages, which may change meanwhile.

import { json } from "../api.js";
import { h, notify } from "../dom.js";
import { reason } from "./groups.js";

const PAGE = 20;

/**
 * The buttons; read() brings the current page up to date.
 * @param {string} path takes from and count, and answers with next
 * @param {string} member of the response that holds the messages
 * @param {{ signal: AbortSignal, heading: HTMLElement, show: (messages: any[]) => void }} list its heading gets the focus when the page turns
 */
export function pager(path, member, { signal, heading, show }) {
  /** Where each page up to the one that is shown begins. */
  const starts = [0];
  let next = 0;
  const back = h("button", { type: "button", onclick: () => turn(() => starts.length > 1 && starts.pop()) }, "‹ Older");
  const forth = h("button", { type: "button", onclick: () => turn(() => starts.at(-1) !== next && starts.push(next)) }, "Newer ›");

  async function read() {
    const from = starts.at(-1);
    const page = await json(`${path}?from=${from}&count=${PAGE}`, { signal });
    if (from !== starts.at(-1)) return;
    if (page[member].length === 0 && starts.length > 1) {
      starts.pop();
      await read();
      return;
    }
    next = page.next ?? 0;
    back.hidden = starts.length === 1;
    forth.hidden = page.next === undefined;
    show(page[member]);
  }

  /** @param {() => unknown} move */
  async function turn(move) {
    move();
    await read().catch((error) => notify(reason(error), "fault"));
    heading.focus();
  }

  return { element: h("div", { class: "pager" }, back, forth), read };
}
