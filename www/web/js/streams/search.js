// The field in the bar: suggests streams, categories, types, tags and events as one types.

import { address } from "../address.js";
import { json, send, streamPath } from "../api.js";
import { fill, h, several } from "../dom.js";

const TYPING_MS = 120;
const MAX_SUGGESTIONS = 8; // of what the node has found
export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/**
 * @typedef {{ href: string, name: string, about: string, isExact?: boolean }} Suggestion about: empty for a stream
 * @typedef {{ name: string, streamId: string, events: number }} Index
 */

/** @param {string} kind @param {string} about @param {string} query @param {AbortSignal} signal @returns {Promise<Suggestion[]>} */
async function indexes(kind, about, query, signal) {
  const found = await json(`/indexes/${kind}?${query}&count=4`, { signal });
  return found.indexes.map((/** @type {Index} */ { name, streamId, events }) => ({
    href: address(["streams", streamId]), name, about: `${about} · ${several(events, "event")}` }));
}

/** @type {Record<string, string>} */
const KINDS = { stream: "", tag: "tag", correlationId: "correlation ID", index: "indexed value" };

/** The streams, tags and indexes that a text may stand for. @param {string} text @param {AbortSignal} signal @returns {Promise<Suggestion[]>} */
export async function meanings(text, signal) {
  const { results } = await json(`/search?${new URLSearchParams({ q: text })}`, { signal });
  return results.map((/** @type {{ kind: string, streamId?: string, index?: string, exact: boolean }} */ { kind, streamId = "$all", index, exact }) => ({
    href: address(["streams", streamId], { index }), name: index ?? (kind === "stream" ? streamId : streamId.replace(/^.*?-/, "")), about: KINDS[kind], isExact: exact }));
}

/** The event that a text may name. @param {string} name @returns {Suggestion[]} */
function events(name) {
  if (UUID.test(name)) return [{ href: address(["id", name]), name, about: "all with this ID" }];
  const [, number, stream] = /^(\d+)@(.+)$/.exec(name) ?? [];
  return stream === undefined ? [] : [{ href: address(["streams", stream, number]), name, about: "event" }];
}

/** What begins with a text, or is named by it.  A kind that cannot be had is left out. @param {string} text @param {AbortSignal} signal */
async function suggest(text, signal) {
  const query = new URLSearchParams({ prefix: text }).toString();
  const found = await Promise.allSettled([indexes("categories", "category", query, signal), indexes("types", "type", query, signal),
    meanings(text, signal).then((all) => all.slice(0, MAX_SUGGESTIONS)), events(text)]);
  return found.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
}

/** Also if the user is not allowed to know: its page says so. @param {string} name */
const exists = (name) => send(streamPath(name, "head", "backward", 1), { headers: { Accept: "application/json" } }).then(() => true, (error) => ![400, 404].includes(error.status));

/**
 * Where Enter leads: to the stream, category, type, tag, correlation or event of exactly
 * this name, or to the streams whose names start with it, or else to all that it stands for.
 * @param {string} name @param {AbortSignal} signal
 */
async function destination(name, signal) {
  const [isStream, found] = await Promise.all([exists(name), suggest(name, signal)]);
  const named = UUID.test(name) ? undefined : found.find((each) => each.name === name);
  if (isStream) return address(["streams", name]);
  if (named) return named.href;
  const isPrefix = !found.some((each) => each.isExact) && found.some((each) => each.about === "" && each.name.startsWith(name));
  return isPrefix ? address(["streams"], { prefix: name }) : address(["id", name]);
}

/** @param {HTMLFormElement} form */
export function search(form) {
  const input = /** @type {HTMLInputElement} */ (form.elements.namedItem("stream"));
  const list = h("ul", { id: "suggestions", role: "listbox", "aria-label": "Suggestions", class: "dropdown", hidden: true });
  const none = h("p", { class: "dropdown dim", role: "status" });
  let pending = new AbortController();
  let timer = 0, chosen = -1;

  function close() {
    clearTimeout(timer);
    pending.abort();
    list.hidden = true;
    fill(none);
    choose(-1);
    input.setAttribute("aria-expanded", "false");
  }

  /** @param {number} i -1: none */
  function choose(i) {
    chosen = i;
    [...list.children].forEach((option, n) => option.setAttribute("aria-selected", String(n === i)));
    if (i < 0) input.removeAttribute("aria-activedescendant");
    else input.setAttribute("aria-activedescendant", list.children[i].id);
  }

  /** @param {string} href */
  function go(href) {
    form.reset();
    close();
    input.blur();
    location.hash = href;
  }

  async function update() {
    const text = input.value.trim();
    pending = new AbortController();
    const { signal } = pending;
    const found = text === "" ? [] : await suggest(text, signal);
    if (signal.aborted) return;
    fill(list, found.map(({ href, name, about }, i) => h("li", { id: `suggestion-${i}`, role: "option", "aria-selected": "false", "data-href": href,
      // A click would take the focus, which closes the list before it.
      onmousedown: (/** @type {Event} */ event) => event.preventDefault(), onclick: () => go(href) },
    h("span", null, name), h("small", { class: "dim" }, about))));
    list.hidden = found.length === 0;
    fill(none, list.hidden && text !== "" ? "No stream, category or type starts with this. Press Enter to search inside all names." : null);
    input.setAttribute("aria-expanded", String(!list.hidden));
    choose(-1);
  }

  for (const [name, value] of Object.entries({ role: "combobox", "aria-controls": list.id, "aria-expanded": "false", "aria-autocomplete": "list" }))
    input.setAttribute(name, value);
  form.append(list, none);
  input.addEventListener("input", () => {
    clearTimeout(timer);
    pending.abort();
    timer = setTimeout(update, TYPING_MS);
  });
  input.addEventListener("blur", close);
  input.addEventListener("keydown", (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.key === "Escape") close();
    if (step === undefined || list.hidden) return;
    event.preventDefault();
    const slots = list.children.length + 1;
    choose(((chosen + 1 + step + slots) % slots) - 1);
  });
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    const option = /** @type {HTMLElement | undefined} */ (list.children[chosen]);
    const name = input.value.trim();
    if (option) go(option.dataset.href ?? "");
    if (option || name === "") return;
    close();
    pending = new AbortController();
    const { signal } = pending, href = await destination(name, signal);
    if (!signal.aborted) go(href);
  });
}
