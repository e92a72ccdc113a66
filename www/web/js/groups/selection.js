// Messages that are selected in a list, and the buttons that act on them together.

import { h } from "../dom.js";

/**
 * @template T
 * @param {(message: T) => string} keyOf
 * @param {{ title: string, kind?: string, act: (messages: T[]) => Promise<unknown> }[]} actions they get the messages in the list's order
 */
export function selection(keyOf, actions) {
  /** @type {Set<string>} */
  let keys = new Set();
  /** @type {T[]} */
  let shown = [];
  let isBusy = false;
  /** @type {Map<string, HTMLInputElement>} */
  const boxes = new Map();
  const all = h("input", { type: "checkbox", onchange: () => select(all.checked ? shown.map(keyOf) : []) });
  const count = h("span", { class: "dim", "aria-live": "polite" });
  const buttons = actions.map(({ title, kind, act }) => h("button", { type: "button", class: kind, onclick: () => run(act) }, title));
  const element = h("div", { class: "selection acts" }, h("label", { class: "switch" }, all, "Select this page"), buttons, count);

  /** @param {string[]} wanted */
  function select(wanted) {
    keys = new Set(wanted);
    for (const [key, box] of boxes) box.checked = keys.has(key);
    all.checked = keys.size > 0 && keys.size === shown.length;
    all.indeterminate = keys.size > 0 && !all.checked;
    count.textContent = keys.size > 0 ? `${keys.size} selected` : "";
    for (const button of buttons) button.setAttribute("aria-disabled", String(isBusy || keys.size === 0));
  }

  /** @param {(messages: T[]) => Promise<unknown>} act */
  async function run(act) {
    if (isBusy || keys.size === 0) return;
    isBusy = true;
    select([...keys]);
    try {
      await act(shown.filter((message) => keys.has(keyOf(message))));
    } finally {
      isBusy = false;
      select([...keys]);
    }
  }

  return {
    element,
    /** The checkbox for a message's row. @param {T} message @param {string} name */
    box(message, name) {
      const key = keyOf(message);
      /** @type {HTMLInputElement} */
      const box = boxes.get(key) ?? h("input", { type: "checkbox", "aria-label": `Select ${name}`,
        onchange: () => select(box.checked ? [...keys, key] : [...keys].filter((each) => each !== key)) });
      boxes.set(key, box);
      return box;
    },
    /** The list has these now.  What has left it is no longer selected. @param {T[]} messages */
    show(messages) {
      shown = messages;
      const present = new Set(messages.map(keyOf));
      for (const key of boxes.keys()) if (!present.has(key)) boxes.delete(key);
      select([...keys].filter((key) => present.has(key)));
    },
    clear: () => select([]),
  };
}
