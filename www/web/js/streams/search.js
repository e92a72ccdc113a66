// The field in the bar: suggests streams, categories, types, tags and events as one types.

import { address } from "../address.js";
import { feed, json, send, streamPath } from "../api.js";
import { fill, h, several } from "../dom.js";

const TYPING_MS = 120;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/**
 * @typedef {{ href: string, name: string, about: string }} Suggestion
 * @typedef {{ name: string, streamId: string, events: number }} Index
 */

/** @param {string} kind @param {string} about @param {string} query @param {AbortSignal} signal @returns {Promise<Suggestion[]>} */
async function indexes(kind, about, query, signal) {
  const found = await json(`/indexes/${kind}?${query}&count=4`, { signal });
  return found.indexes.map((/** @type {Index} */ { name, streamId, events }) => ({
    href: address(["streams", streamId]), name, about: `${about} · ${several(events, "event")}` }));
}

/** @param {string} query @param {AbortSignal} signal @returns {Promise<Suggestion[]>} */
async function streams(query, signal) {
  const found = await json(`/streams?${query}&count=8`, { signal });
  return found.streams.map((/** @type {{ streamId: string }} */ { streamId }) => ({
    href: address(["streams", streamId]), name: streamId, about: "" }));
}

/** Also while a rule is being filled: the index's page says so. @param {string} index @param {AbortSignal} signal */
const hasEvents = (index, signal) => feed(streamPath(index, "head", "backward", 1), { signal }).then((page) => page.entries.length > 0, (error) => error.status === 503);

/** The indexes of the tag and the correlation ID that are exactly this text. @param {string} text @param {AbortSignal} signal */
export async function indexesNamed(text, signal) {
  const kinds = [{ index: `$tag-${text}`, about: "tag" }, { index: `$bc-${text}`, about: "correlation ID" }];
  const has = await Promise.all(kinds.map(({ index }) => hasEvents(index, signal)));
  return kinds.filter((_, i) => has[i]);
}

/** What a text names as a whole. @param {string} name @param {AbortSignal} signal @returns {Promise<Suggestion[]>} */
async function named(name, signal) {
  if (UUID.test(name)) return [{ href: address(["id", name]), name, about: "event or correlation ID" }];
  const found = (await indexesNamed(name, signal)).map(({ index, about }) => ({ href: address(["streams", index]), name, about }));
  const [, number, stream] = /^(\d+)@(.+)$/.exec(name) ?? [];
  return stream === undefined ? found : [...found, { href: address(["streams", stream, number]), name, about: "event" }];
}

/** What begins with a text, or is named by it.  A kind that cannot be had is left out. @param {string} text @param {AbortSignal} signal */
async function suggest(text, signal) {
  const query = new URLSearchParams({ prefix: text }).toString();
  const found = await Promise.allSettled([indexes("categories", "category", query, signal), indexes("types", "type", query, signal), streams(query, signal), named(text, signal)]);
  return found.flatMap((each) => (each.status === "fulfilled" ? each.value : []));
}

/** Also if the user is not allowed to know: its page says so. @param {string} name */
const exists = (name) => send(streamPath(name, "head", "backward", 1), { headers: { Accept: "application/json" } }).then(() => true, (error) => ![400, 404].includes(error.status));

/**
 * Where Enter leads: to the stream, category, type, tag, correlation or event of exactly
 * this name, or else to the streams whose names start with it.
 * @param {string} name @param {AbortSignal} signal
 */
async function destination(name, signal) {
  const [isStream, found] = await Promise.all([exists(name), suggest(name, signal)]);
  return isStream ? address(["streams", name]) : found.find((each) => each.name === name)?.href ?? address(["streams"], { prefix: name });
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
    fill(none, list.hidden && text !== "" ? "No stream, category or type starts with this." : null);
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
