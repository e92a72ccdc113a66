// A live feed for as long as somebody looks at the page.  fetch reads it, since an
// EventSource cannot say who asks.

import { send } from "../api.js";

// A node speaks at once, and then at least every 15 s.
const BEGIN_MS = 5000;
const SILENT_MS = 40000;
// Before the feed is asked for again; twice as long each time that nothing came.
const REST_MS = 1500;
const LONGEST_REST_MS = 30000;
// An answer that ends sooner was not held open: the node has no room for it.
const SETTLED_MS = 500;
// What lies on the way may refuse long answers, or keep them until they end.  Then
// the feed is asked so often for what there is, before it is held open again.
const POLLS = 20;
const FINAL = [401, 404, 410];

/**
 * Whether events come when they are written, within seconds, or not at the moment,
 * or never again.
 * @typedef {"live" | "polling" | "waiting" | "ended"} State
 *
 * @typedef {Record<string, string>} Message its fields: id, event, data
 *
 * @typedef {object} Feed
 * @property {string} path
 * @property {string} query that of a filter; empty: none
 * @property {string} after the id that came last
 * @property {AbortSignal} signal
 * @property {(events: Message[]) => void} show
 * @property {(state: State, why?: string) => void} say
 */

/**
 * What ends a request that hears nothing for too long, and when nobody sees the
 * page: browsers open six connections to a node, for all of its pages together.
 */
class Watch {
  #own = new AbortController();
  #timer = setTimeout(() => this.stop(), BEGIN_MS);
  hasHeard = false;

  /** @param {AbortSignal} signal that of the page */
  constructor(signal) {
    this.signal = AbortSignal.any([signal, this.#own.signal]);
    this.signal.addEventListener("abort", () => clearTimeout(this.#timer));
    document.addEventListener("visibilitychange", () => this.stop(), { signal: this.signal });
  }

  hear() {
    this.hasHeard = true;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.stop(), SILENT_MS);
  }

  stop() {
    this.#own.abort();
  }
}

/** @param {AbortSignal} signal */
function whenSeen(signal) {
  return new Promise((resolve) => {
    const look = () => document.hidden || resolve(undefined);
    document.addEventListener("visibilitychange", look, { signal });
    look();
  });
}

/** @param {number} silences how often in a row nothing came */
function rest(silences) {
  const ms = Math.min(REST_MS * 2 ** silences, LONGEST_REST_MS);
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** @param {string} text @returns {Message} */
function parse(text) {
  return Object.fromEntries(text.split("\n").map((line) => {
    const colon = line.indexOf(": ");
    return [line.slice(0, colon), line.slice(colon + 2)];
  }));
}

/** The messages of an answer, as many at a time as came. @param {string} path @param {Watch} watch */
async function* messages(path, watch) {
  const answer = await send(path, { headers: { Accept: "text/event-stream" }, signal: watch.signal });
  const body = /** @type {ReadableStream} */ (answer.body);
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let last = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    watch.hear();
    const texts = (last + value).split("\n\n");
    last = texts.pop() ?? "";
    yield texts.map(parse).filter((message) => message.id !== undefined);
  }
}

/**
 * One answer to its end, and what to say until there is another.
 * @param {Feed} feed @param {Watch} watch @param {string} [timeout]
 * @returns {Promise<State>}
 */
async function listen(feed, watch, timeout) {
  /** @type {State} */
  let state = "polling";
  let settling;
  try {
    const asked = new URLSearchParams(feed.query);
    if (feed.after !== "") asked.set("after", feed.after);
    if (timeout !== undefined) asked.set("timeout", timeout);
    for await (const found of messages(`${feed.path}?${asked}`, watch)) {
      settling ??= setTimeout(() => {
        state = "waiting";
        feed.say("live");
      }, SETTLED_MS);
      feed.after = found.at(-1)?.id ?? feed.after;
      feed.show(found.filter((message) => message.event === undefined));
    }
    return state;
  } finally {
    clearTimeout(settling);
    watch.stop();
  }
}

/**
 * Whether something on the way does not let an answer be held open.
 * @param {number | undefined} status undefined: there was no answer
 * @param {Watch} watch
 */
function isKeptBack(status, watch) {
  return status === 503 || (status === undefined && !watch.hasHeard && !document.hidden);
}

/** Show what comes to a feed, until its signal. @param {Feed} feed */
export async function follow(feed) {
  let polls = 0, silences = 0;
  for (; !feed.signal.aborted; polls--) {
    await whenSeen(feed.signal);
    const watch = new Watch(feed.signal);
    try {
      feed.say(await listen(feed, watch, polls > 0 ? "0" : undefined));
    } catch (error) {
      if (feed.signal.aborted) return;
      const { status, message } = /** @type {import("../api.js").ApiError} */ (error);
      if (FINAL.includes(status)) {
        feed.say("ended", message);
        return;
      }
      feed.say("waiting");
      if (isKeptBack(status, watch)) polls = POLLS;
    }
    silences = watch.hasHeard ? 0 : silences + 1;
    await rest(silences);
  }
}
