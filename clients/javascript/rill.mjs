/**
 * A client for the Rill event store: one ES module for Node.js 18 or later and for browsers,
 * with no dependencies.
 *
 *     import { Client } from "rill-event-store";
 *
 *     const client = new Client("http://127.0.0.1:2113");
 *     await client.append("basket-7", { type: "item-added", data: { item: "tea" } });
 *     for await (const event of client.read("basket-7")) {
 *       console.log(event.number, event.type, event.data);
 *     }
 *
 * Every request is safe to send twice, so the client retries after a lost connection or a 5xx
 * response.
 *
 * Copy this file into your project, or install it as docs/libraries.md describes.
 * BSD 2-clause licence; see LICENSE in Rill's repository.
 */

// Expected versions, in addition to the number of a stream's last event.
export const ANY = /** @type {number} */ (-2);
export const NO_STREAM = /** @type {number} */ (-1);
export const STREAM_EXISTS = /** @type {number} */ (-4);

const GIVE_BACK = "nack?action=retry&after=0&"; // With "after", it does not count as a retry.
const MAX_REASON = 500; // bytes; it is sent in a URL
const LINES = { Accept: "application/x-ndjson" };

/**
 * @typedef {object} NewEvent An event to append.
 * @property {string} type
 * @property {unknown} [data] A Uint8Array, or anything that JSON.stringify() accepts.
 * @property {Record<string, unknown> | Uint8Array} [metadata]
 * @property {string} [id] Without one, each call to append() generates one. Supply a UUID to make
 *   the append idempotent across calls and restarts too.
 * @property {string | string[]} [tags] Added to "$tags" in the metadata, which then cannot be bytes.
 */

/**
 * @typedef {object} Match The events that have one of the `types`, if any are given, and all of the `tags`.
 * @property {string | string[]} [types]
 * @property {string | string[]} [tags]
 */

/**
 * Selects the events that fit any of its items. An empty array selects every event.
 * @typedef {Match | Match[]} Query
 */

/**
 * @typedef {object} Condition
 * @property {Query} [failIfEventsMatch] Throw a ConditionFailedError if this selects an event.
 * @property {number} [after] Only events after this position count.
 */

/**
 * @typedef {object} Write One stream's part of appendMany().
 * @property {string} stream
 * @property {NewEvent | NewEvent[]} [events] Without events, the write is only a condition.
 * @property {number} [expectedVersion]
 */

/**
 * @typedef {object} Appended The result of an append to one stream.
 * @property {number} version The number of the last event you appended: expect it next time.
 * @property {number | undefined} position Of the request's last event in $all, unless scavenged.
 * @property {boolean} duplicate The events were already there, perhaps from an automatic retry.
 */

/**
 * @typedef {object} Event A stored event.
 * @property {string} stream
 * @property {number} number In its own stream.
 * @property {number} position In $all.
 * @property {number} offset In the stream or index you are reading: the value for `start` and `after`.
 * @property {string} type
 * @property {string} id
 * @property {Date} time
 * @property {any} data Parsed if it is JSON, else a Uint8Array.
 * @property {any} metadata Likewise; {} if there is none.
 * @property {string[]} tags Sorted. Those that come from the server's rules are only included if you
 *   used a query.
 */

/**
 * The result of query(). Pass its `after` to an append with the same query.
 * @typedef {Event[] & {after: number}} Events
 */

/**
 * An event delivered by a consumer group. It is `settled` once you have acknowledged, retried or
 * parked it.
 * @typedef {Event & {messageId: string, group: Group, settled: boolean}} Message
 */

/**
 * @typedef {object} Filter
 * @property {string | string[]} [types] Only events of these types. A final * matches any suffix.
 * @property {string | string[]} [streams] Only events of these streams; * likewise.
 * @property {Date} [since] Only events written since then.
 */

/**
 * @typedef {object} ClientOptions
 * @property {string} [user]
 * @property {string} [password]
 * @property {string | (() => string | Promise<string>)} [token] A bearer token, or a function that returns one. The
 *   function is called again shortly before its token expires, and if the server refuses it.
 * @property {boolean} [requireMaster] Have the cluster's master serve every request.
 * @property {number} [timeoutMs] How long to wait for a silent node. Default: 10,000.
 * @property {number} [retryForMs] How long to retry a request. Default: 30,000.
 */

/**
 * @typedef {object} ReadOptions
 * @property {number} [start] The offset of the first event to return.
 * @property {boolean} [backwards]
 * @property {number} [limit]
 * @property {number} [pageSize] Default: 500.
 */

/**
 * @typedef {object} QueryOptions
 * @property {number} [after] Only events after this position.
 * @property {number} [before] Only events before this position.
 * @property {boolean} [backwards]
 * @property {number} [limit]
 */

/**
 * @typedef {object} FollowOptions
 * @property {Query} [query] Only the events that this selects.
 * @property {number | "end"} [after] Start after this offset instead of at the first event.
 * @property {number} [last] Start with the last so many events.
 * @property {AbortSignal} [signal] Ends the loop, without an error.
 * @property {() => unknown} [onCaughtUp] Called once, after the existing events.
 * @property {() => unknown} [onStartOver] Called if a restored backup has fewer events than you have
 *   seen; the feed then restarts from the first event. Without it, the feed throws a RillError.
 * @property {(error: unknown) => void} [onError] Called for outages. Default: console.error.
 * @property {number} [idleTimeoutMs] Reconnect after so long without a heartbeat. Default: 45,000.
 */

/**
 * @typedef {object} GroupSettings
 * @property {number | "end"} [start] The offset of the first event. Default: 0.
 * @property {number} [messageTimeoutMs] A message that is not acknowledged in this time is
 *   redelivered. Default: 10,000.
 * @property {number} [maxRetries] After so many retries a message is parked. Default: 10.
 * @property {number} [retryDelayMs] The delay before a message's first retry. It doubles with each
 *   later one. Default: 0.
 * @property {number} [maxRetryDelayMs] The limit of that delay. Default: 60,000.
 * @property {boolean} [pinned] Deliver the events of each stream one at a time, in order.
 * @property {string | string[]} [types] A filter, for a group of "$all".
 * @property {string | string[]} [streams] A filter, for a group of "$all".
 * @property {string | string[]} [acl] The accounts and account groups that are allowed to consume.
 */

/**
 * @typedef {object} ConsumeOptions
 * @property {number} [count] How many messages to fetch at a time. All must be handled within the
 *   group's message timeout. Default: 1.
 * @property {AbortSignal} [signal] Ends the loop after the current message. Messages that are left
 *   over go back to the group.
 * @property {(error: unknown, message?: Message) => void} [onError] Called for outages and for
 *   what the handler throws. Default: console.error.
 */

/** A request failed. The message is the server's; `status` is the HTTP status, if any. */
export class RillError extends Error {
  /** @param {string} message @param {number} [status] */
  constructor(message, status) {
    super(message);
    this.name = new.target.name;
    this.status = status;
  }
}

/** `stream` is at `currentVersion`, not at the one you expected. Nothing was written. */
export class WrongVersionError extends RillError {
  stream = "";
  currentVersion = NO_STREAM;
}

/**
 * The event at `position` matches `failIfEventsMatch`. Nothing was written. The event's other facts
 * are undefined if you may not read its stream.
 */
export class ConditionFailedError extends RillError {
  position = -1;
  /** @type {string | undefined} */
  stream;
  /** @type {number | undefined} */
  number;
  /** @type {string | undefined} */
  type;
  /** @type {string | undefined} */
  id;
}

/** A message in `done` is no longer yours to acknowledge. Nothing was written. */
export class AlreadyDoneError extends RillError {}

/** The credentials are wrong, or the account lacks the permission. */
export class AccessDeniedError extends RillError {}

/** The consumer group does not exist. */
export class NotFoundError extends RillError {}

/** The stream was hard-deleted, or soft-deleted and you expected STREAM_EXISTS. */
export class StreamDeletedError extends RillError {}

/** The retries ran out. A write may or may not have happened. */
export class UnavailableError extends RillError {}

/** A client for one node, or for the nodes of a cluster. */
export class Client {
  #nodes;

  /**
   * @param {string | string[]} [urls] The client only ever connects to these, even when it is
   *   redirected.
   * @param {ClientOptions} [options]
   */
  constructor(urls = "http://127.0.0.1:2113", options = {}) {
    this.#nodes = new Nodes([urls].flat(), options);
  }

  /**
   * Appends events and acknowledges the messages in `done`, all or nothing.
   * @param {string} stream
   * @param {NewEvent | NewEvent[]} events
   * @param {{expectedVersion?: number, done?: Message | Message[]} & Condition} [options]
   * @returns {Promise<Appended>}
   */
  async append(stream, events, { expectedVersion, ...options } = {}) {
    return (await this.appendMany([{ stream, events, expectedVersion }], options))[stream];
  }

  /**
   * Like append(), for several streams. Returns a result for each one with events.
   * @param {Write[]} writes
   * @param {{done?: Message | Message[]} & Condition} [options]
   * @returns {Promise<Record<string, Appended>>}
   */
  async appendMany(writes, { done = [], ...condition } = {}) {
    const messages = [done].flat();
    /** @type {Map<string, string[]>} */
    const groups = new Map();
    for (const { group, messageId } of messages) {
      const name = `${group.stream}/${group.name}`;
      groups.set(name, [...(groups.get(name) ?? []), messageId]);
    }
    const random = globalThis.crypto ?? (await nodeCrypto());
    const body = JSON.stringify({
      append: writes.map((write) => encodeWrite(write, random)),
      done: [...groups].map(([subscription, events]) => ({ subscription, events })),
      ...encodeCondition(condition),
    });
    const { text } = await this.#nodes.request("POST", "/streams", { body }).catch((error) => {
      if (error instanceof ConditionFailedError) this.#nodes.saw(error.position); // The next query must include that event.
      throw error;
    });
    /** @type {{position?: number, repeated: boolean, streams: {stream: string, currentVersion: number}[]}} */
    const { position, repeated, streams } = JSON.parse(text);
    if (position !== undefined) this.#nodes.saw(position);
    for (const message of messages) message.settled = true;
    return Object.fromEntries(
      streams.map((each) => [each.stream, { version: each.currentVersion, position, duplicate: repeated }]),
    );
  }

  /**
   * Returns the events that a query selects, from all streams, in the order of "$all".
   * @param {Query} [query]
   * @param {QueryOptions} [options]
   * @returns {Promise<Events>}
   */
  async query(query = [], { after = -1, before, backwards = false, limit = Infinity, ...unknown } = {}) {
    refuseOptions(unknown);
    const request = { query: encodeQuery(query), after, before, backwards };
    const events = Object.assign(/** @type {Event[]} */ ([]), { after });
    let reached = -1;
    while (events.length < limit) {
      const body = JSON.stringify({ ...request, limit: Math.min(limit - events.length, 1000) });
      // If another node serves the next page, it must not be behind this one.
      const page = JSON.parse((await this.#nodes.request("POST", "/query", { body, minimumPosition: reached })).text);
      events.push(...page.events.map(decodeEvent));
      if (reached < 0 || !backwards) events.after = reached = page.after; // Backwards, later pages skip what is new.
      if (!page.more) break;
      const bound = backwards ? "before" : "after";
      request[bound] = page[bound];
    }
    return events;
  }

  /**
   * Appends what `decision` returns for a query's events, unless they are out of date. If another
   * matching event gets in first, this runs the query and calls `decision` again, and after
   * `maxAttempts` (default: 30) throws a ConditionFailedError. Returns what appendMany() does, or {}
   * if `decision` returns nothing to write.
   * @param {Query} query
   * @param {(events: Events) => Write | Write[] | null | void | Promise<Write | Write[] | null | void>} decision
   * @param {{maxAttempts?: number}} [options]
   * @returns {Promise<Record<string, Appended>>}
   */
  async decide(query, decision, { maxAttempts = 30, ...unknown } = {}) {
    refuseOptions(unknown);
    for (let attempts = 1; ; attempts++) {
      const events = await this.query(query); // All of them, as earlier ones may have been deleted.
      const writes = [(await decision(events)) ?? []].flat();
      if (!writes.length) return {};
      try {
        return await this.appendMany(writes, { failIfEventsMatch: query, after: events.after });
      } catch (error) {
        if (!(error instanceof ConditionFailedError) || attempts >= maxAttempts) throw error;
      }
      if (attempts > 1) await backOff(attempts - 2); // The first retry is immediate.
    }
  }

  /**
   * Iterates over a stream, an index or "$all", fetching pages as they are needed. A stream that
   * does not exist has no events.
   * @param {string} stream
   * @param {ReadOptions & Filter} [options]
   * @returns {AsyncGenerator<Event, void, undefined>}
   */
  async *read(stream, { start, backwards = false, limit = Infinity, pageSize = 500, ...filter } = {}) {
    const path = `/streams/${segment(stream)}`;
    const query = filterQuery(filter).join("&");
    const direction = backwards ? "backward" : "forward";
    let page = String(start ?? (backwards ? "head" : 0));
    // A backward page of $all starts below its position, not at it.
    if (backwards && stream === "$all" && page !== "head") page = String(Number(page) + 1);
    while (limit > 0) {
      const count = Math.min(pageSize, limit);
      let response;
      try {
        response = await this.#nodes.request("GET", `${path}/${page}/${direction}/${count}?${query}`, { headers: LINES });
      } catch (error) {
        if (error instanceof NotFoundError) return;
        if (!(error instanceof RillError) || error.status !== 413 || count === 1) throw error;
        pageSize = Math.ceil(count / 4); // The events are too large for one page.
        continue;
      }
      const lines = parseLines(response.text);
      limit -= lines.length;
      for (const line of lines) yield decodeEvent(line);
      const link = response.headers.get("Link")?.match(/\/(\w+)\/(?:for|back)ward\/\d+[?>]/);
      if (!link) return;
      page = link[1];
    }
  }

  /**
   * Iterates over the existing events, then over each new one as it is written. The feed reconnects
   * for as long as it takes, without gaps or duplicates.
   * @param {string} stream
   * @param {FollowOptions & Filter} [options]
   * @returns {AsyncGenerator<Event, void, undefined>}
   */
  async *follow(stream, options = {}) {
    const { after, last, query, signal, onCaughtUp, onStartOver, onError = report, idleTimeoutMs = 45_000, ...filter } = options;
    if (after !== undefined && last !== undefined) throw new TypeError("Pass either after or last, not both.");
    const filters = filterQuery(filter);
    if (query) filters.push(`query=${encodeURIComponent(JSON.stringify(encodeQuery(query)))}`, "withTags=true");
    const path = `/streams/${segment(stream)}?${[...filters, ""].join("&")}`;
    let start = last === undefined ? `after=${after ?? -1}` : `last=${last}`;
    let caughtUp = false;
    for (let failures = 1; !signal?.aborted; failures++) {
      for await (const { event, id, data } of this.#nodes.listen(path + start, { signal, onError, idleTimeoutMs })) {
        if (signal?.aborted) return;
        if (id !== undefined) start = `after=${id}`;
        if (event === "starts-over") {
          if (!onStartOver) throw new RillError(STARTS_OVER);
          caughtUp = false;
          await onStartOver();
        } else if (event === "caught-up" && !caughtUp) {
          caughtUp = true;
          await onCaughtUp?.();
        } else if (event === undefined && data !== undefined) {
          failures = 0;
          yield decodeEvent(JSON.parse(data));
        }
      }
      if (!signal?.aborted) await backOff(failures);
    }
  }

  /**
   * Refers to a consumer group of a stream, an index or "$all". Sends no request.
   * @param {string} stream
   * @param {string} name
   */
  group(stream, name) {
    return new Group(this.#nodes, stream, name);
  }

  /**
   * Returns a stream's metadata, or {} if it has none.
   * @param {string} stream
   * @returns {Promise<Record<string, any>>}
   */
  async getMetadata(stream) {
    try {
      return JSON.parse((await this.#nodes.request("GET", `/streams/${segment(stream)}/metadata`)).text || "{}");
    } catch (error) {
      if (error instanceof NotFoundError) return {};
      throw error;
    }
  }

  /**
   * Replaces a stream's metadata.
   * @param {string} stream
   * @param {Record<string, unknown>} metadata
   * @param {{expectedVersion?: number}} [options] The version is that of the stream "$$" + stream.
   */
  setMetadata(stream, metadata, options) {
    return this.append("$$" + stream, { type: "$metadata", data: metadata }, options);
  }

  /**
   * Deletes a stream's events. After a `hard` delete its name can never be used again.
   * @param {string} stream
   * @param {{expectedVersion?: number, hard?: boolean}} [options]
   */
  async delete(stream, { expectedVersion = ANY, hard = false, ...unknown } = {}) {
    refuseOptions(unknown);
    const headers = { "ES-ExpectedVersion": String(expectedVersion), "ES-HardDelete": String(hard) };
    try {
      await this.#nodes.request("DELETE", `/streams/${segment(stream)}`, { headers });
    } catch (error) {
      if (error instanceof WrongVersionError) error.stream = stream;
      // It may have been deleted by an earlier attempt whose response was lost.
      if (!(error instanceof StreamDeletedError) || expectedVersion === STREAM_EXISTS) throw error;
    }
  }
}

/** A consumer group, from Client.group(). Each message goes to one of its consumers. */
export class Group {
  /** @type {Nodes} */
  #nodes;
  #path;

  /** @param {any} nodes @param {string} stream @param {string} name */
  constructor(nodes, stream, name) {
    this.#path = `/subscriptions/${segment(stream)}/${segment(name)}`;
    if (name.includes("/")) throw new TypeError("The name of a consumer group cannot contain a slash.");
    this.#nodes = nodes;
    this.stream = stream;
    this.name = name;
  }

  /**
   * Creates the group, as an administrator. If it exists, changes nothing and returns false.
   * @param {GroupSettings} [settings]
   */
  async create({
    start = 0, messageTimeoutMs = 10_000, maxRetries = 10, retryDelayMs, maxRetryDelayMs, pinned, types, streams, acl, ...unknown
  } = {}) {
    refuseOptions(unknown);
    const list = (/** @type {string | string[] | undefined} */ names) => (names?.length ? [names].flat() : undefined);
    const body = JSON.stringify({
      startFrom: start === "end" ? -1 : start,
      messageTimeoutMilliseconds: messageTimeoutMs,
      maxRetryCount: maxRetries,
      retryDelayMilliseconds: retryDelayMs,
      maxRetryDelayMilliseconds: maxRetryDelayMs,
      namedConsumerStrategy: pinned ? "Pinned" : "RoundRobin",
      filter: (list(types) ?? list(streams)) && { type: list(types), stream: list(streams) },
      acl: list(acl),
    });
    try {
      await this.#nodes.request("PUT", this.#path, { body });
      return true;
    } catch (error) {
      if (error instanceof RillError && error.status === 409) return false;
      throw error;
    }
  }

  /** Deletes the group and its parked messages, if it exists, as an administrator. */
  async delete() {
    try {
      await this.#nodes.request("DELETE", this.#path);
    } catch (error) {
      if (!(error instanceof NotFoundError)) throw error;
    }
  }

  /**
   * Returns the settings and counters that /openapi.json describes.
   * @returns {Promise<Record<string, any>>}
   */
  async info() {
    return JSON.parse((await this.#nodes.request("GET", `${this.#path}/info`)).text);
  }

  /**
   * Fetches up to `count` messages (at most 100). If there are none, waits `waitMs` for one.
   * @param {number} [count]
   * @param {{waitMs?: number}} [options]
   */
  async receive(count = 1, { waitMs = 0, ...unknown } = {}) {
    refuseOptions(unknown);
    return this.#receive(count, Math.ceil(waitMs / 1000));
  }

  /**
   * Acknowledges messages, so that they are never redelivered.
   * @param {Message | Message[]} messages
   */
  ack(messages) {
    return this.#settle("ack?", messages);
  }

  /**
   * Rejects messages, to be redelivered after the group's back-off or after a delay. Only a retry
   * without a delay counts towards the group's `maxRetries`. A message that has no retry left is
   * parked, with the first 500 bytes of `reason`, which is a text or an error.
   * @param {Message | Message[]} messages
   * @param {{afterMs?: number, reason?: unknown}} [options]
   */
  async retry(messages, { afterMs, reason, ...unknown } = {}) {
    refuseOptions(unknown);
    for (const message of [messages].flat()) retried.add(message);
    const delay = afterMs === undefined ? "" : `after=${Math.ceil(afterMs / 1000)}&`;
    await this.#reject(`nack?action=retry&${delay}`, messages, reason);
  }

  /**
   * Rejects messages, and does not redeliver them until they are replayed. The list of parked messages
   * shows the first 500 bytes of `reason`, which is a text or an error.
   * @param {Message | Message[]} messages
   * @param {{reason?: unknown}} [options]
   */
  async park(messages, { reason, ...unknown } = {}) {
    refuseOptions(unknown);
    await this.#reject("nack?action=park&", messages, reason);
  }

  /** Redelivers all parked messages, as an administrator. */
  async replayParked() {
    await this.#nodes.request("POST", `${this.#path}/replayParked`);
  }

  /**
   * Calls `handler` for one message after another until `signal` aborts, also across outages. When
   * the handler returns, its message is acknowledged, unless the handler has settled it. When it
   * throws, the message is retried; after the last retry, it is parked with the error as the
   * reason. In a pinned group, fetched messages that must wait for a retried one go back to the group.
   * @param {(message: Message) => unknown} handler
   * @param {ConsumeOptions} [options]
   */
  async consume(handler, { count = 1, signal, onError = report, ...unknown } = {}) {
    refuseOptions(unknown);
    while (!signal?.aborted) {
      /** @type {Message[]} */
      let messages = [];
      try {
        // A short poll, because abandoning a long one could strand its messages.
        const earliest = performance.now() + 250;
        messages = await this.#receive(count, 1, () => signal?.aborted, "?inOrder=true");
        if (!messages.length) await sleep(earliest - performance.now()); // A busy server ends long polls early.
        while (messages.length && !signal?.aborted) {
          const [message, ...rest] = messages;
          await this.#handle(handler, message, onError);
          if (retried.has(message)) await this.#settle(GIVE_BACK, successors(message, rest), () => signal?.aborted);
          messages = rest.filter((each) => !each.settled);
        }
      } catch (error) {
        if (!(error instanceof UnavailableError)) throw error;
        if (!signal?.aborted) onError(error);
      } finally {
        const left = messages.filter((message) => !message.settled);
        await this.#settle(GIVE_BACK, left, () => true).catch(() => {}); // Otherwise they time out.
      }
    }
  }

  /**
   * @param {(message: Message) => unknown} handler
   * @param {Message} message
   * @param {(error: unknown, message: Message) => void} onError
   */
  async #handle(handler, message, onError) {
    try {
      await handler(message);
    } catch (error) {
      if (error instanceof AlreadyDoneError) return;
      onError(error, message);
      if (!message.settled) await this.retry(message, { reason: error });
    }
    if (!message.settled) await this.ack(message);
  }

  /**
   * @param {number} count
   * @param {number} seconds
   * @param {() => unknown} [cancelled]
   * @returns {Promise<Message[]>}
   */
  async #receive(count, seconds, cancelled, query = "") {
    const headers = seconds ? { ...LINES, "ES-LongPoll": String(seconds) } : LINES;
    const { text } = await this.#nodes.request("GET", `${this.#path}/${count}${query}`, { headers, waitMs: seconds * 1000, cancelled });
    return parseLines(text).map((line) => {
      const message = { ...decodeEvent(line), messageId: line.messageId, group: this, settled: false };
      if (line.orderKey !== undefined) orderKeys.set(message, line.orderKey);
      return message;
    });
  }

  /** @param {string} action @param {Message | Message[]} messages @param {unknown} reason */
  async #reject(action, messages, reason) {
    const text = encodeReason(reason);
    if (!text) return this.#settle(action, messages);
    try {
      await this.#settle(`${action}reason=${text}&`, messages);
    } catch (error) {
      // A proxy may dislike the text.
      if (!(error instanceof RillError) || ![400, 403, 414].includes(error.status ?? 0)) throw error;
      await this.#settle(action, [messages].flat().filter((message) => !message.settled));
    }
  }

  /**
   * @param {string} action
   * @param {Message | Message[]} messages
   * @param {() => unknown} [cancelled]
   */
  async #settle(action, messages, cancelled) {
    const left = [messages].flat();
    if (left.some((message) => message.group.#path !== this.#path)) {
      throw new TypeError("A message can only be settled in the group that delivered it.");
    }
    while (left.length) {
      const batch = left.splice(0, 100); // Web servers limit the length of a URL.
      const ids = batch.map((message) => message.messageId).join(",");
      await this.#nodes.request("POST", `${this.#path}/${action}ids=${ids}`, { cancelled });
      for (const message of batch) message.settled = true;
    }
  }
}

/** @type {WeakMap<Message, string>} Messages with the same key must stay in order. */
const orderKeys = new WeakMap();

/** @type {WeakSet<Message>} Those that were passed to retry(). */
const retried = new WeakSet();

/** Those of `rest` that must not overtake `message`. @param {Message} message @param {Message[]} rest */
function successors(message, rest) {
  return orderKeys.has(message) ? rest.filter((each) => orderKeys.get(each) === orderKeys.get(message)) : [];
}

/** The current bearer token. Concurrent requests share one call for the next. */
class Token {
  value = "";
  renewAt = -Infinity;
  /** @type {Promise<void> | undefined} */
  renewal;

  /** @param {string | (() => string | Promise<string>)} source */
  constructor(source) {
    this.source = source;
  }

  /** @param {string} [refused] */
  async get(refused) {
    if (this.value === refused || Date.now() >= this.renewAt) await (this.renewal ??= this.renew().finally(() => (this.renewal = undefined)));
    return this.value;
  }

  async renew() {
    const value = typeof this.source === "function" ? await this.source() : this.source;
    if (typeof value !== "string" || !/^\s*[\w.~+/=-]+\s*$/.test(value)) throw new RillError("The token must be a string with nothing but a bearer token.");
    this.value = value.trim();
    try {
      const now = Date.now(), expires = 1000 * JSON.parse(atob(value.split(".")[1].replaceAll("-", "+").replaceAll("_", "/"))).exp;
      this.renewAt = Math.max(now + 1000, expires - Math.min(30_000, (expires - now) / 2));
    } catch {
      this.renewAt = Infinity; // It is no JWT, which the server will say.
    }
  }
}

/** Sends requests to the current node, and moves on to the next one when that fails. */
class Nodes {
  seen = { position: -1, until: -Infinity }; // the newest position written or matched, and when that expires

  /** @param {string[]} urls @param {ClientOptions} options */
  constructor(urls, { user, password = "", token, requireMaster, timeoutMs = 10_000, retryForMs = 30_000, ...unknown }) {
    refuseOptions(unknown);
    if (!urls.length || !urls.every((url) => /^https?:\/\/[^\s/@?#]+(\/[^\s?#]*)?$/.test(url))) {
      throw new TypeError("A node's URL must look like http://host:2113 or https://host/path. Pass credentials as user and password.");
    }
    this.urls = urls.map((url) => url.replace(/\/+$/, ""));
    this.current = this.urls[0];
    if (user !== undefined && token !== undefined) throw new TypeError("Pass either user or token, not both.");
    this.token = token === undefined ? undefined : new Token(token);
    this.timeoutMs = timeoutMs;
    this.retryForMs = retryForMs;
    /** @type {Record<string, string>} */
    this.headers = { Accept: "application/json" };
    if (requireMaster) this.headers["ES-RequireMaster"] = "True";
    if (user !== undefined) this.headers.Authorization = `Basic ${toBase64(utf8(`${user}:${password}`))}`;
  }

  /** @param {string} url */
  avoid(url) {
    if (this.current === url) this.current = this.urls[(this.urls.indexOf(url) + 1) % this.urls.length];
  }

  /**
   * Makes replicas catch up before they serve reads. This expires, as backups get restored.
   * @param {number} position
   */
  saw(position) {
    const now = performance.now();
    if (position > this.seen.position || now > this.seen.until) this.seen = { position, until: now + 30_000 };
  }

  /**
   * Returns a 2xx response, or throws a RillError. `waitMs` is how long the server may hold the
   * request. There are no more retries once `cancelled` returns true. With `streaming`, the body of
   * a 200 response is left unread. A node must have reached `minimumPosition` to serve a read.
   * @param {string} method
   * @param {string} path
   * @param {{headers?: Record<string, string>, body?: string, waitMs?: number, cancelled?: () => unknown,
   *   streaming?: boolean, signal?: AbortSignal, minimumPosition?: number}} [options]
   */
  async request(method, path, { headers, body, waitMs = 0, cancelled, streaming, signal, minimumPosition = -1 } = {}) {
    const deadline = performance.now() + waitMs + this.retryForMs;
    headers = { ...this.headers, ...headers };
    // Even without a body: the server wants it from a page on another site that sends credentials.
    if (method !== "GET") headers["Content-Type"] = "application/json";
    const minimum = Math.max(minimumPosition, performance.now() < this.seen.until ? this.seen.position : -1);
    if ((method === "GET" || path === "/query") && minimum >= 0) headers["ES-MinimumPosition"] = String(minimum);
    /** @type {string | undefined} */
    let refused;
    for (let attempts = 1; ; attempts++) {
      const url = this.current;
      const watchdog = new Watchdog(this.timeoutMs + waitMs, signal);
      let problem, status;
      try {
        const token = this.token && (await watchdog.guard(this.token.get(refused)));
        if (token) headers.Authorization = `Bearer ${token}`;
        const response = await watchdog.guard(
          fetch(url + path, { method, headers, body, redirect: "manual", credentials: "omit", signal: watchdog.signal }),
        );
        let text = "";
        if (!streaming || !response.ok) for await (const chunk of watchdog.read(response)) text += chunk;
        if (response.ok) return { url, headers: response.headers, text, response };
        status = response.status;
        // A page on another site cannot read WWW-Authenticate.
        if (token && !refused && status === 401 && text.includes("The token was refused")) {
          refused = token;
          continue;
        }
        problem = this.checkRetryable(response, text);
      } catch (/** @type {any} */ error) {
        if (error instanceof RillError) throw error;
        problem = error.cause?.message || error.cause?.code || error.message;
        if (/CERT|VERIFY/.test(error.cause?.code)) throw new RillError(`${url}: ${problem}`);
      }
      this.avoid(url);
      // Every node gets a chance, however short retryForMs is.
      if (cancelled?.() || signal?.aborted || (attempts >= this.urls.length && performance.now() >= deadline)) {
        throw new UnavailableError(`${url}: ${problem}`, status);
      }
      if (attempts >= this.urls.length) await backOff(attempts - this.urls.length);
    }
  }

  /**
   * Throws unless another attempt may succeed. Returns what went wrong.
   * @param {Response} response
   * @param {string} text
   */
  checkRetryable(response, text) {
    const { status, type, headers } = response;
    // Browsers hide a redirect's target, so there the master is found by trying each node.
    if (type === "opaqueredirect" && this.urls.length > 1) return "This node is not the master.";
    if (type === "opaqueredirect" || status === 307) {
      const location = headers.get("Location") ?? "another address";
      const listed = this.urls.find((url) => location.startsWith(`${url}/`));
      if (!listed) {
        throw new RillError(`The server redirects to ${location}, which is not one of this client's URLs. List every node of the cluster.`, 307);
      }
      this.current = listed;
    } else if (status < 500 && status !== 408 && status !== 429) {
      throw errorOf(response, text);
    }
    return errorOf(response, text).message;
  }

  /**
   * Yields the complete server-sent events of one connection, however it ends.
   * @param {string} path
   * @param {{signal?: AbortSignal, onError: (error: unknown) => void, idleTimeoutMs: number}} options
   */
  async *listen(path, { signal, onError, idleTimeoutMs }) {
    let opened;
    try {
      opened = await this.request("GET", path, { headers: { Accept: "text/event-stream" }, streaming: true, signal });
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;
      if (!signal?.aborted) onError(error);
      return;
    }
    /** @type {Record<string, string | undefined>} */
    let fields = {};
    let served = false;
    try {
      for await (const lines of splitLines(new Watchdog(idleTimeoutMs, signal).read(opened.response))) {
        for (const line of lines) {
          const colon = line.indexOf(":");
          if (colon > 0) fields[line.slice(0, colon)] = line.slice(colon + 1).trim();
          if (line !== "") continue;
          served ||= "id" in fields;
          yield fields;
          fields = {};
        }
      }
    } catch {
      // The connection broke or fell silent; the caller reconnects.
    }
    // A node that is not ready sends feeds a comment instead of a 503.
    if (!served) this.avoid(opened.url);
  }
}

/** Gives up on a connection that has been silent for `ms`, or when the caller's signal aborts. */
class Watchdog {
  #controller = new AbortController();
  signal = this.#controller.signal;

  /** @param {number} ms @param {AbortSignal} [outer] */
  constructor(ms, outer) {
    this.ms = ms;
    this.outer = outer;
  }

  /** @template T @param {Promise<T>} pending @returns {Promise<T>} */
  guard(pending) {
    return new Promise((resolve, reject) => {
      const giveUp = () => {
        reject(new Error("timed out"));
        this.#controller.abort();
      };
      const timer = setTimeout(giveUp, this.outer?.aborted ? 0 : Math.min(this.ms, 2 ** 31 - 1));
      this.outer?.addEventListener("abort", giveUp);
      const disarm = () => {
        clearTimeout(timer);
        this.outer?.removeEventListener("abort", giveUp);
      };
      pending.then(resolve, reject).finally(disarm);
    });
  }

  /** Yields the body's text as it arrives. @param {Response} response */
  async *read(response) {
    if (!response.body) return;
    const reader = response.body.getReader();
    const decoder = new TextDecoder();
    try {
      for (let chunk; !(chunk = await this.guard(reader.read())).done; ) {
        yield decoder.decode(chunk.value, { stream: true });
      }
    } finally {
      reader.cancel().catch(() => {});
    }
  }
}

const STARTS_OVER =
  "The feed has fewer events than you have seen, probably because a backup was restored. " +
  "Pass onStartOver to read it from the start.";

/** Yields the lines that each chunk completes. @param {AsyncIterable<string>} chunks */
async function* splitLines(chunks) {
  let partial = "";
  for await (const chunk of chunks) {
    const lines = chunk.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    yield lines;
  }
}

/** @param {number} ms */
function sleep(ms) {
  return new Promise((resolve) => setTimeout(resolve, Math.max(ms, 0)));
}

/** @param {number} failures */
function backOff(failures) {
  return sleep(Math.min(50 * 2 ** failures, 1000) * (0.5 + Math.random() / 2));
}

/** @param {unknown} error @param {Message} [message] */
function report(error, message) {
  if (message) console.error("The handler failed on event %d of %o:", message.number, message.stream, error);
  else console.error("Disconnected from Rill, and still trying: %s", String(error));
}

/** A misspelt expectedVersion must not turn into an unconditional write. @param {object} unknown */
function refuseOptions(unknown) {
  const [name] = Object.keys(unknown);
  if (name !== undefined) throw new TypeError(`Unknown property "${name}".`);
}

/** @param {Response} response @param {string} text */
function errorOf({ status, headers }, text) {
  try {
    const document = JSON.parse(text);
    if (document.failed) return conflictOf(document.failed);
    text = document.reason ?? text;
  } catch {
    // Rill sends most errors as a line of text, and a web server sends a page.
    text = text.match(/^<.*<title>(.*?)<\/title>/s)?.[1] ?? text;
  }
  const message = text.trim().slice(0, 1000) || `HTTP status ${status}`;
  if (status === 400 && headers.has("ES-CurrentVersion")) {
    return Object.assign(new WrongVersionError(message, status), { currentVersion: Number(headers.get("ES-CurrentVersion")) });
  }
  // A wrong URL must not look like an empty stream.
  if (status === 404 && !/no such|does not exist/.test(message)) return new RillError(message, status);
  /** @type {Record<number, typeof RillError>} */
  const kinds = { 401: AccessDeniedError, 403: AccessDeniedError, 404: NotFoundError, 410: StreamDeletedError };
  return new (kinds[status] ?? RillError)(message, status);
}

/**
 * The message lists every failure. A done message ranks first, then the condition.
 * @param {Record<string, any>[]} failed
 */
function conflictOf(failed) {
  const text = failed.map((each) => (each.matched ? each.reason : `${each.stream ?? each.subscription}: ${each.reason}`)).join(" ");
  const first = failed.find((each) => each.subscription) ?? failed.find((each) => each.matched) ?? failed[0];
  const { subscription, matched, event, eventId, reason, stream, currentVersion } = first;
  if (matched) {
    const { position, streamId: stream, eventNumber: number, eventType: type, eventId: id } = matched;
    return Object.assign(new ConditionFailedError(text, 409), { position, stream, number, type, id });
  }
  if (subscription) return new (event ? AlreadyDoneError : NotFoundError)(text, 409);
  if (eventId) return new RillError(text, 409); // An id was used before; reading the stream again cannot help.
  if (reason.includes("deleted")) return new StreamDeletedError(text, 409);
  return Object.assign(new WrongVersionError(text, 409), { stream, currentVersion });
}

/** @param {string} name */
function segment(name) {
  if (typeof name !== "string" || ["", ".", ".."].includes(name)) {
    throw new TypeError(`${JSON.stringify(name)} cannot be the name of a stream or group.`);
  }
  return encodeURIComponent(name);
}

/** @param {Filter} filter */
function filterQuery({ types = [], streams = [], since, ...unknown }) {
  refuseOptions(unknown);
  const query = since ? [`since=${since.toISOString()}`] : [];
  for (const [key, names] of Object.entries({ type: [types].flat(), stream: [streams].flat() })) {
    // The server splits a lone name at its commas, but not one in a list.
    if (names.length === 1 && names[0].includes(",")) names.push(names[0]);
    if (names.length) query.push(`${key}=${names.map(encodeURIComponent).join(",")}`);
  }
  return query;
}

/** @param {string} text */
function utf8(text) {
  return new TextEncoder().encode(text);
}

/** @param {Uint8Array} bytes */
function toBase64(bytes) {
  let text = "";
  for (let at = 0; at < bytes.length; at += 8192) text += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return btoa(text);
}

/** @param {string} encoded */
function fromBase64(encoded) {
  const text = atob(encoded);
  return new Uint8Array(text.length).map((_, at) => text.charCodeAt(at));
}

/** Returns undefined for what is not binary. @param {unknown} value */
function bytesOf(value) {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
}

/** Node.js 18 has no global `crypto`. The variable keeps bundlers from resolving the import. */
async function nodeCrypto(module = "node:crypto") {
  return (await import(/* webpackIgnore: true */ /* @vite-ignore */ module)).webcrypto;
}

/** Browsers only have randomUUID() on secure pages. @param {typeof crypto} random */
function newId(random) {
  if (random.randomUUID) return random.randomUUID();
  const digit = (/** @type {number} */ values) => random.getRandomValues(new Uint8Array(1))[0] % values;
  return "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, (kind) => (kind === "x" ? digit(16) : 8 + digit(4)).toString(16));
}

/** As one short line, for a URL: web servers refuse control characters there. @param {unknown} reason */
function encodeReason(reason) {
  let text = "";
  try {
    text = String(reason ?? "");
    if (text === "[object Object]") text = JSON.stringify(reason);
  } catch {
    // Anything can be thrown, also what has no text.
  }
  const bytes = utf8(text.replace(/[\p{Cc} ]+/gu, " ").trim()).subarray(0, MAX_REASON);
  return encodeURIComponent(new TextDecoder().decode(bytes, { stream: true })); // Drops a character that was cut.
}

/** @param {Query} query */
function encodeQuery(query) {
  const items = [query].flat().map(({ types = [], tags = [], ...unknown }) => {
    refuseOptions(unknown);
    return { types: [types].flat(), tags: [tags].flat() };
  });
  return { items };
}

/** @param {Condition} condition */
function encodeCondition({ failIfEventsMatch, after, ...unknown }) {
  refuseOptions(unknown);
  if (failIfEventsMatch) return { failIfEventsMatch: encodeQuery(failIfEventsMatch), after: after ?? -1 };
  if (after !== undefined) throw new TypeError("Pass after only together with failIfEventsMatch.");
  return {};
}

/** The value of "$tags" is an array, or one string with commas. @param {any} metadata @returns {any[]} */
function explicitTags(metadata) {
  const tags = metadata?.$tags;
  if (typeof tags === "string") return tags.split(",").map((tag) => tag.replace(/^[ \t]+|[ \t]+$/g, "")).filter(Boolean);
  return Array.isArray(tags) ? tags : [];
}

/** @param {NewEvent} event */
function taggedMetadata({ metadata, tags = [] }) {
  const explicit = explicitTags(metadata);
  const added = [tags].flat().filter((tag) => !explicit.includes(tag));
  if (!added.length) return metadata;
  if (bytesOf(metadata)) throw new TypeError("Tags are stored in the metadata, so it cannot be bytes.");
  return { ...metadata, $tags: [...new Set([...explicit, ...added])] };
}

/** @param {Write} write @param {typeof crypto} random */
function encodeWrite({ stream, events = [], expectedVersion = ANY, ...unknown }, random) {
  refuseOptions(unknown);
  return { stream, expectedVersion, events: [events].flat().map((event) => encodeEvent(event, random)) };
}

/** @param {NewEvent} event @param {typeof crypto} random */
function encodeEvent(event, random) {
  const { type, data = {}, id } = event;
  const metadata = taggedMetadata(event);
  /** @type {Record<string, unknown>} */
  const encoded = { eventId: id ?? newId(random), eventType: type };
  const dataBytes = bytesOf(data);
  const metadataBytes = bytesOf(metadata);
  if (dataBytes) {
    encoded.dataBase64 = toBase64(dataBytes);
  } else if (data === null || typeof data === "string" || data instanceof Date) {
    // As "data", a string would be stored as plain text, and null as nothing.
    Object.assign(encoded, { dataBase64: toBase64(utf8(JSON.stringify(data))), isJson: true });
  } else {
    encoded.data = data;
  }
  if (metadataBytes) {
    encoded.metadataBase64 = toBase64(metadataBytes);
  } else if (metadata) {
    encoded.metadata = metadata;
    // Next to binary data, metadata only counts as JSON if it is sent both ways.
    if (dataBytes) encoded.metadataBase64 = toBase64(utf8(JSON.stringify(metadata)));
  }
  return encoded;
}

/** @param {string} text @returns {Record<string, any>[]} */
function parseLines(text) {
  return text.split("\n").filter(Boolean).map((line) => JSON.parse(line));
}

/** @param {Record<string, any>} line @returns {Event} */
function decodeEvent(line) {
  const metadata = line.metadata === "" ? {} : decodePart(line.metadata, line.metadataBase64);
  return {
    stream: line.streamId,
    number: line.eventNumber,
    position: line.position,
    offset: line.number,
    type: line.eventType,
    id: line.eventId,
    time: new Date(line.updated),
    data: line.isJson ? line.data : decodePart(line.data, line.dataBase64),
    metadata,
    tags: line.tags ?? [...new Set(explicitTags(metadata))].filter((tag) => typeof tag === "string").sort(),
  };
}

/** @param {unknown} value @param {string} base64 */
function decodePart(value, base64) {
  if (value === undefined) return fromBase64(base64);
  return typeof value === "string" ? utf8(value) : value;
}
