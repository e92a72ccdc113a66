// A live feed for as long as somebody looks at the page.  fetch reads it, since an
// EventSource cannot send credentials.

import { send } from "../api.js";

// A node sends something at once, and then at least every 15 s.
const CONNECT_TIMEOUT_MS = 5000;
const IDLE_TIMEOUT_MS = 40000;
// Before the feed is asked for again; twice as long each time that nothing came.
const BACKOFF_MS = 1500;
const MAX_BACKOFF_MS = 30000;
// A response that ends sooner was not held open: the node has no capacity for it.
const MIN_OPEN_MS = 500;
// A proxy may refuse long responses, or buffer them until they end.  Then
// the feed is polled this many times, before it is held open again.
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
 * @property {(state: State, why?: string) => void} showState
 */

/**
 * Aborts a request that receives nothing for too long, and when nobody sees the
 * page: browsers open six connections to a node, for all of its pages together.
 */
class Watchdog {
  #own = new AbortController();
  #timer = setTimeout(() => this.stop(), CONNECT_TIMEOUT_MS);
  hasReceived = false;

  /** @param {AbortSignal} signal that of the page */
  constructor(signal) {
    this.signal = AbortSignal.any([signal, this.#own.signal]);
    this.signal.addEventListener("abort", () => clearTimeout(this.#timer));
    document.addEventListener("visibilitychange", () => this.stop(), { signal: this.signal });
  }

  reset() {
    this.hasReceived = true;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.stop(), IDLE_TIMEOUT_MS);
  }

  stop() {
    this.#own.abort();
  }
}

/** @param {AbortSignal} signal */
function whenVisible(signal) {
  return new Promise((resolve) => {
    const check = () => document.hidden || resolve(undefined);
    document.addEventListener("visibilitychange", check, { signal });
    check();
  });
}

/** @param {number} silences how often in a row nothing came */
function backOff(silences) {
  const ms = Math.min(BACKOFF_MS * 2 ** silences, MAX_BACKOFF_MS);
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** @param {string} text @returns {Message} */
function parse(text) {
  return Object.fromEntries(text.split("\n").map((line) => {
    const colon = line.indexOf(": ");
    return [line.slice(0, colon), line.slice(colon + 2)];
  }));
}

/** The messages of a response, as many at a time as came. @param {string} path @param {Watchdog} watchdog */
async function* messages(path, watchdog) {
  const response = await send(path, { headers: { Accept: "text/event-stream" }, signal: watchdog.signal });
  const body = /** @type {ReadableStream} */ (response.body);
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let last = "";
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    watchdog.reset();
    const texts = (last + value).split("\n\n");
    last = texts.pop() ?? "";
    yield texts.map(parse).filter((message) => message.id !== undefined);
  }
}

/**
 * Read one response to its end.  Returns the state to show until the next.
 * @param {Feed} feed @param {Watchdog} watchdog @param {string} [timeout]
 * @returns {Promise<State>}
 */
async function listen(feed, watchdog, timeout) {
  /** @type {State} */
  let state = "polling";
  let liveTimer;
  try {
    const query = new URLSearchParams(feed.query);
    if (feed.after !== "") query.set("after", feed.after);
    if (timeout !== undefined) query.set("timeout", timeout);
    for await (const found of messages(`${feed.path}?${query}`, watchdog)) {
      liveTimer ??= setTimeout(() => {
        state = "waiting";
        feed.showState("live");
      }, MIN_OPEN_MS);
      feed.after = found.at(-1)?.id ?? feed.after;
      feed.show(found.filter((message) => message.event === undefined));
    }
    return state;
  } finally {
    clearTimeout(liveTimer);
    watchdog.stop();
  }
}

/**
 * Whether a proxy keeps responses from being held open.
 * @param {number | undefined} status undefined: there was no response
 * @param {Watchdog} watchdog
 */
function isBlockedByProxy(status, watchdog) {
  return status === 503 || (status === undefined && !watchdog.hasReceived && !document.hidden);
}

/** Show what comes to a feed, until its signal. @param {Feed} feed */
export async function follow(feed) {
  let polls = 0, silences = 0;
  for (; !feed.signal.aborted; polls--) {
    await whenVisible(feed.signal);
    const watchdog = new Watchdog(feed.signal);
    try {
      feed.showState(await listen(feed, watchdog, polls > 0 ? "0" : undefined));
    } catch (error) {
      if (feed.signal.aborted) return;
      const { status, message } = /** @type {import("../api.js").ApiError} */ (error);
      if (FINAL.includes(status)) {
        feed.showState("ended", message);
        return;
      }
      feed.showState("waiting");
      if (isBlockedByProxy(status, watchdog)) polls = POLLS;
    }
    silences = watchdog.hasReceived ? 0 : silences + 1;
    await backOff(silences);
  }
}
