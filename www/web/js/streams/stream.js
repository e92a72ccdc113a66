// A stream, an index or $all: a page at a time, by the links that it gives; at the
// head, what comes in is shown as it comes.

import { address } from "../address.js";
import { ApiError, feed, send, streamPath, user } from "../api.js";
import { confirmed, fill, h, notify, several } from "../dom.js";
import { saveAll, savePage } from "./download.js";
import { eraseButton } from "./erase.js";
import { guessCondition } from "./field_names.js";
import { isFiltered, filterForm, queryOf, readFilter } from "./filter.js";
import { follow } from "./live.js";
import { entryOf, isIndex, row } from "./rows.js";
import { scan } from "./scan.js";
import { Summaries } from "./summary.js";

const PAGE = 50;
const MOST_LIVE = 200;
// So many events fit a page however large they are.
const SMALL_PAGE = 10;

/**
 * @typedef {import("./rows.js").Entry} Entry
 * @typedef {{ entries: Entry[], link: Record<string, string>, isDropped?: boolean }} Page isDropped: new events have taken its place
 * @typedef {import("./filter.js").Filter} Filter
 * @typedef {import("./live.js").Message} Message
 */

/** A feed's link as an address of this page. @param {string} path @param {Filter} filter */
function placeOf(path, filter) {
  const parts = path.split("?")[0].split("/").slice(2).map(decodeURIComponent);
  return address(["streams", ...parts], filter);
}

/** A page, or a smaller one if its events are too large. @param {string} link @param {AbortSignal} signal @returns {Promise<Page>} */
function read(link, signal) {
  return feed(link, { signal }).catch((error) => {
    if (error.status !== 413) throw error;
    return feed(link.replace(/\d+(?=\?|$)/, String(SMALL_PAGE)), { signal });
  });
}

/** How many events of the feed lie before the place where a link begins.  In $all that is a position, twice, of 16 digits each. @param {string} link */
function offsetOf(link) {
  const [, , , from, direction] = link.split("?")[0].split("/");
  return from.length === 32 ? parseInt(from.slice(16), 16) : Number(from) + (direction === "backward" ? 1 : 0);
}

/**
 * A filtered page may have passed over many events, and have few.  Then the pages
 * that follow are added to it until it is full.
 * @param {Page} page @param {string} path its own @param {(entries: Entry[]) => void} add @returns {import("./scan.js").Search}
 */
function filling(page, path, add) {
  const isForward = path.split("/")[4] === "forward", onward = isForward ? "previous" : "next";
  const total = offsetOf(page.link.previous ?? path);
  let found = page.entries.length, reached = page.link[onward];
  return {
    isDone: () => page.isDropped || found >= PAGE || page.link[onward] === undefined,
    progress: () => (isForward ? `Searched ${several(offsetOf(reached) - offsetOf(path), "event")}`
      : `Searched ${(total - (page.link.next ? offsetOf(page.link.next) : 0)).toLocaleString()} of ${several(total, "event")}`),
    async step(signal) {
      const { entries, link } = await read(page.link[onward], signal);
      if (page.isDropped) return;
      if (link[onward] === undefined || offsetOf(link[onward]) === offsetOf(reached)) delete page.link[onward];
      else reached = page.link[onward] = link[onward];
      found += entries.length;
      add(entries);
    },
  };
}

/** @param {Page} page @param {boolean} isHead @param {Filter} filter */
function pager(page, isHead, filter) {
  /** @param {string | undefined} to @param {string} text @param {string} relation */
  const link = (to, text, relation) => (to ? h("a", { class: "button", href: placeOf(to, filter), rel: relation }, text) : null);
  return h("nav", { class: "pager", "aria-label": "Pages" },
    isHead ? null : [link(page.link.self, "Newest", "first"), link(page.link.previous, "‹ Newer", "prev")],
    link(page.link.next, "Older ›", "next"), page.link.next ? link(page.link.last, "Oldest", "last") : null);
}

/** @param {string} name @param {Record<string, string>} headers */
async function deleteStream(name, headers) {
  try {
    await send(streamPath(name), { method: "DELETE", headers });
    notify(`Deleted ${name}.`);
    location.hash = "#/streams";
  } catch (error) {
    notify(/** @type {Error} */ (error).message, "fault");
  }
}

/** @param {string} name */
async function remove(name) {
  if (await confirmed(`Delete ${name}?`, "Its events can no longer be read. You can append to the stream again later, and the event numbers continue where they left off.", "Delete the stream"))
    await deleteStream(name, {});
}

/** @param {string} name */
async function removeForGood(name) {
  if (await confirmed(`Permanently delete ${name}?`, "You cannot undo this, and no one can ever append to a stream with this name again.", "Delete permanently"))
    await deleteStream(name, { "ES-HardDelete": "True" });
}

/** @param {string} label @param {...(HTMLElement | null)} items */
function menu(label, ...items) {
  const details = h("details", { class: "menu" }, h("summary", { class: "button" }, label), h("div", null, items));
  details.addEventListener("click", (event) => {
    if (/** @type {Element} */ (event.target).closest("div")) details.open = false;
  });
  return details;
}

/** @param {string} text @param {() => Promise<void>} what @param {string} [kind] */
function item(text, what, kind) {
  return h("button", { type: "button", class: kind, onclick: () => what().catch((error) => notify(error.message, "fault")) }, text);
}

/** @param {string} name @param {string} path of what is shown @param {string} query @param {boolean} exists */
function head(name, path, query, exists) {
  const isOwn = name !== "$all" && !isIndex(name);
  const isChangeable = exists && name !== "$audit-log";
  const category = /^\$ce-(.*)/.exec(name)?.[1], type = /^\$et-(.*)/.exec(name)?.[1], tag = /^\$tag-(.+)/.exec(name)?.[1];
  return h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, name === "$all" ? "All events " : isOwn ? "Stream " : "Index "), name),
    isOwn && isChangeable ? h("a", { class: "button primary", href: address(["append", name]) }, "Append") : null,
    category || type ? h("a", { class: "button", href: address(["streams"], category ? { prefix: `${category}-` } : { type }) }, "Streams") : null,
    h("a", { class: "button", href: address(["streams", name, "metadata"]) }, "Metadata and access"),
    exists && menu("Download…", item("This page", () => savePage(name, path + (query && `?${query}`))),
      item(query === "" ? "All events" : "All matching events", () => saveAll(name, streamPath(name), query))),
    isChangeable && eraseButton(tag === undefined ? { stream: name } : { tag }),
    isOwn && isChangeable ? menu("Delete…", item("Delete", () => remove(name)), item("Delete permanently", () => removeForGood(name), "danger")) : null);
}

/**
 * The place after which the live feed begins.  A page's link to newer events begins behind its
 * newest one; that of an empty page of $all does not, but nothing matches down to its other link.
 * @param {string} name @param {Page} page
 */
function newestOf(name, { entries, link }) {
  const from = name === "$all" && entries.length === 0 ? link.next : link.previous;
  return from === undefined || offsetOf(from) === 0 ? "" : String(offsetOf(from) - 1);
}

/** A comparison with a field that no row has shown was taken for a text. @param {string} name @param {Filter} filter */
function comparisonLink(name, filter) {
  const text = filter.contains.find((each) => guessCondition(each) !== null);
  if (text === undefined) return null;
  const meant = { ...filter, contains: filter.contains.filter((each) => each !== text), where: [...filter.where, guessCondition(text) ?? ""] };
  return [" ", h("a", { href: address(["streams", name], meant) }, `Use ${text} as a condition on a field`), " instead of as a text."];
}

/** @param {string} name @param {Filter} filter @param {boolean} exists */
function nothing(name, filter, exists) {
  if (isFiltered(filter)) return ["No events match these filters.", comparisonLink(name, filter)];
  if (name === "$all" && filter.system === "") return "No events, apart from system events.";
  if (exists || name === "$all" || isIndex(name)) return "No events.";
  return ["This stream does not exist. ", h("a", { href: address(["append", name]) }, "Append an event"), " to create it. New events appear here as they are written."];
}

/** The first page to show, and the query that it took. @param {string} name @param {string} path @param {Filter} filter @param {AbortSignal} signal */
function open(name, path, filter, signal) {
  const ask = async (/** @type {string} */ asked) => ({ asked, page: await read(path + (asked && `?${asked}`), signal) });
  const whole = queryOf(name, filter), readable = queryOf(name, filter, false);
  return ask(whole).catch((error) => {
    if (error.status !== 401 || readable === whole || user() === null) throw error;
    return ask(readable);
  });
}

/**
 * Keep only the newest rows, all of which came by the live feed.
 * @param {HTMLTableSectionElement} body
 * @returns {number | null} the place of the oldest that is left; null: none had to go
 */
function trim(body) {
  const rows = [...body.querySelectorAll("tr:not(.opened)")];
  if (rows.length <= MOST_LIVE) return null;
  const last = /** @type {HTMLElement} */ (rows.slice(0, MOST_LIVE).filter((r) => r.hasAttribute("data-place")).at(-1));
  while (last.nextElementSibling) last.nextElementSibling.remove();
  return Number(last.dataset.place);
}

/** @type {Record<import("./live.js").State, [string, string]>} */
const STATES = {
  live: ["live", "New events appear as they are written"],
  polling: ["polling", "The live feed cannot stay open at the moment, so the page checks for new events every few seconds"],
  waiting: ["connecting…", "New events appear once the node responds"],
  ended: ["ended", "New events no longer appear on this page"],
};

/**
 * A live feed's status, and a button that holds its events back.  Meanwhile they are
 * counted, and the newest are kept.
 * @param {{ path: string, query: string, after: string, signal: AbortSignal, max: number, show: (events: Message[]) => void }} source
 */
function arrivals({ max, show, ...source }) {
  const state = h("span", { role: "status" });
  const button = h("button", { type: "button", onclick: () => hold(!isHeld) });
  /** @type {Message[]} */
  let held = [];
  let count = 0, isHeld = false;

  function label() {
    fill(button, !isHeld ? "Pause" : count === 0 ? "Resume" : `Show ${count.toLocaleString()} new`);
    button.className = isHeld && count > 0 ? "primary" : "plain";
  }

  /** @param {boolean} wanted */
  function hold(wanted) {
    isHeld = wanted;
    if (!isHeld && count > 0) show(held);
    held = [];
    count = 0;
    label();
  }

  /** @param {import("./live.js").State} how @param {string} [why] */
  function showState(how, why) {
    const [text, title] = STATES[how];
    state.className = how === "live" ? "live" : "live off";
    state.title = title;
    fill(state, why ? `${text}: ${why}` : text);
    button.hidden = how === "ended";
  }

  showState("waiting");
  label();
  follow({ ...source, showState, show(events) {
    if (!isHeld) {
      show(events);
      return;
    }
    held = held.concat(events).slice(-max);
    count += events.length;
    label();
  } });
  return h("span", { class: "arrivals" }, state, button);
}

/** @param {{ main: Element, signal: AbortSignal, args: string[], query: URLSearchParams }} view */
export async function streamView({ main, signal, args, query }) {
  const [name, from, direction, count] = args;
  const isHead = from === undefined || from === "head", withStream = name === "$all" || isIndex(name);
  const filter = readFilter(query);
  const path = streamPath(name, ...(isHead ? ["head", "backward", PAGE] : [from, direction, count]));
  document.title = `${name} · Rill`;
  let exists = true, fault = "";
  const { page, asked } = await open(name, path, filter, signal).catch((error) => {
    // The fields stay, so that the filter can be corrected.
    if (isFiltered(filter) && (error.status === 400 || (error.status === 404 && filter.index !== ""))) fault = error.message;
    else if (!(error instanceof ApiError) || error.status !== 404 || !isHead) throw error;
    exists = false;
    return { page: /** @type {Page} */ ({ entries: [], link: {} }), asked: queryOf(name, filter) };
  });
  if (page.entries.length === 0 && direction === "forward" && !page.link.previous) {
    location.replace(address(["streams", name], filter));
    return;
  }
  // Another column keeps the place in the feed; another filter starts from its head.
  const summaries = new Summaries(filter, (changes) => address(["streams", ...(changes.column ? args : [name])], { ...filter, ...changes }));
  const body = h("tbody", null, page.entries.map((entry) => row(entry, name, withStream, summaries)));
  const table = h("table", { class: withStream ? "events many" : "events" },
    h("thead", null, h("tr", null, h("th", { scope: "col", class: "right" }, "No."), withStream ? h("th", { scope: "col" }, "Stream") : null,
      h("th", { scope: "col" }, "Type"), summaries.heads(), h("th", { scope: "col" }, "Data"), h("th", { scope: "col", class: "right" }, "Written"))), body);
  const none = h("p", { class: fault ? "fault" : "empty" }, fault || nothing(name, filter, exists));
  const title = head(name, path, asked, exists);
  const live = isHead && !fault ? arrivals({ path: streamPath(name), query: asked, after: newestOf(name, page), signal, max: MOST_LIVE + 1, show }) : null;
  const search = asked === "" ? null : filling(page, path, add), pages = h("div", null, pager(page, isHead, filter));
  fill(main, title, h("section", { class: "card" }, h("div", { class: "above" }, filterForm(name, filter, withStream, () => summaries.leavesIn(body)), live),
    search && !search.isDone() ? scan(search, signal) : null, h("div", { class: "scroll" }, table), none), pages);
  look();

  function look() {
    summaries.draw(body);
    table.hidden = body.rows.length === 0;
    none.hidden = !table.hidden || search?.isDone() === false;
  }

  /** @param {Entry[]} entries */
  function add(entries) {
    body[direction === "forward" ? "prepend" : "append"](...entries.map((entry) => row(entry, name, withStream, summaries)));
    fill(pages, pager(page, isHead, filter));
    look();
  }

  /** The newest stand above.  One more than fit tells that older ones are left out. @param {import("./live.js").Message[]} events */
  function show(events) {
    for (const { id, data } of events.slice(-MOST_LIVE - 1)) {
      const added = row(entryOf(data), name, withStream, summaries);
      added.classList.add("new");
      added.dataset.place = id;
      body.prepend(added);
    }
    if (!exists && events.length > 0) title.replaceWith(head(name, path, asked, true));
    exists ||= events.length > 0;
    const oldest = events.length > 0 ? trim(body) : null;
    if (oldest !== null) goOnBefore(oldest);
    look();
  }

  /** A page backward includes its number, but not its position in $all. @param {number} place */
  function goOnBefore(place) {
    page.isDropped = true;
    page.link.next = streamPath(name, name === "$all" ? place : place - 1, "backward", PAGE);
    page.link.last ??= streamPath(name, 0, "forward", PAGE);
    fill(pages, pager(page, isHead, filter));
  }
}
