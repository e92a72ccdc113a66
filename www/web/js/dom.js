// Elements out of calls: h("p", {class: "x"}, "text", child).  Whatever comes
// from a stream passes through here as text; nothing is ever read as markup.

import { address } from "./address.js";

/**
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} name
 * @param {Record<string, any> | null} [attributes]
 * @param {...any} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(name, attributes, ...children) {
  const element = document.createElement(name);
  for (const [key, value] of Object.entries(attributes ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (key.startsWith("on")) element.addEventListener(key.slice(2), value);
    else if (key === "value") element.value = value;
    else element.setAttribute(key, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter((c) => c !== null && c !== undefined && c !== false));
  return element;
}

const SVG = "http://www.w3.org/2000/svg";

export function svg(name, attributes, ...children) {
  const element = document.createElementNS(SVG, name);
  for (const [key, value] of Object.entries(attributes ?? {})) element.setAttribute(key, value);
  element.append(...children);
  return element;
}

/** @param {Element} element @param {...any} children */
export function fill(element, ...children) {
  element.replaceChildren(...children.flat(Infinity).filter((c) => c !== null && c !== undefined && c !== false));
}

/**
 * Draw only what has changed, so that a link keeps the focus.
 * @template T
 * @param {(value: T) => void} draw
 */
export function onChange(draw) {
  let before = "";
  return (/** @type {T} */ value) => {
    const text = JSON.stringify(value);
    if (text !== before) draw(value);
    before = text;
  };
}

// A sentence that shows for a while, for what was done or went wrong.
export function notify(text, kind = "done") {
  const note = h("p", { class: `notice ${kind}` }, text,
    h("button", { type: "button", class: "plain", "aria-label": "Dismiss", onclick: () => note.remove() }, "×"));
  document.getElementById("notices").append(note);
  setTimeout(() => note.remove(), kind === "done" ? 5000 : 12000);
}

export function field(label, control, hint) {
  const id = `f-${label.toLowerCase().replace(/\W+/g, "-")}-${Math.random().toString(36).slice(2, 6)}`;
  control.id = id;
  const hintElement = hint ? h("small", { id: `${id}-hint` }, hint) : null;
  if (hint) control.setAttribute("aria-describedby", `${id}-hint`);
  return h("div", { class: "field" }, h("label", { for: id }, label), control, hintElement);
}

/** Browsers have no clipboard for pages on plain HTTP, but for localhost. @param {string | (() => string)} text */
export function copyButton(text, label = "Copy") {
  async function copy() {
    try {
      await navigator.clipboard.writeText(typeof text === "string" ? text : text());
      notify("Copied.");
    } catch {
      notify("The browser does not allow this page to copy. Select the text and copy it yourself.", "fault");
    }
  }
  return h("button", { type: "button", class: "plain", onclick: copy }, label);
}

/** Something to copy, such as a command. @param {string} text */
export function snippet(text) {
  return h("div", { class: "command" }, h("pre", { tabindex: "0" }, text), copyButton(text));
}

/** Resolves to true when the person agrees. @param {string} title @param {string | any[]} text a sentence, or elements @param {string} verb */
export function confirmed(title, text, verb, otherwise = "Cancel") {
  return new Promise((resolve) => {
    const dialog = h("dialog", { "aria-labelledby": "ask-title" },
      h("h2", { id: "ask-title" }, title), typeof text === "string" ? h("p", null, text) : text,
      h("div", { class: "actions" },
        h("button", { type: "button", class: "danger", onclick: () => dialog.close("yes") }, verb),
        h("button", { type: "button", autofocus: true, onclick: () => dialog.close() }, otherwise)));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "yes");
    });
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** @param {string} name @param {string} [text] */
export function streamLink(name, text) {
  return h("a", { href: address(["streams", name]), class: "stream" }, text ?? name);
}

/** @param {string} name @param {number | string} number @param {string} [text] */
export function eventLink(name, number, text) {
  return h("a", { href: address(["streams", name, number]) }, text ?? `${number}@${name}`);
}

/** @param {number} count @param {string} thing */
export const several = (count, thing) => `${count.toLocaleString()} ${thing}${count === 1 ? "" : "s"}`;

/** Logins and groups as people type them; a name may hold blanks. @param {string} text */
export const namesIn = (text) => text.split(",").map((name) => name.trim()).filter((name) => name !== "");

/** Text in which backticks mark code. @param {string} text @returns {(string | HTMLElement)[]} */
export const withCode = (text) => text.split("`").map((part, i) => (i % 2 === 0 ? part : h("code", null, part)));
