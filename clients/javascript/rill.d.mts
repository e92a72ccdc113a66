// Generated from rill.mjs by `make lint`. Do not edit.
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
export const ANY: number;
export const NO_STREAM: number;
export const STREAM_EXISTS: number;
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
    constructor(message: string, status?: number);
    status: number | undefined;
}
/** `stream` is at `currentVersion`, not at the one you expected. Nothing was written. */
export class WrongVersionError extends RillError {
    stream: string;
    currentVersion: number;
}
/**
 * The event at `position` matches `failIfEventsMatch`. Nothing was written. The event's other facts
 * are undefined if you may not read its stream.
 */
export class ConditionFailedError extends RillError {
    position: number;
    /** @type {string | undefined} */
    stream: string | undefined;
    /** @type {number | undefined} */
    number: number | undefined;
    /** @type {string | undefined} */
    type: string | undefined;
    /** @type {string | undefined} */
    id: string | undefined;
}
/** A message in `done` is no longer yours to acknowledge. Nothing was written. */
export class AlreadyDoneError extends RillError {
}
/** The credentials are wrong, or the account lacks the permission. */
export class AccessDeniedError extends RillError {
}
/** The consumer group does not exist. */
export class NotFoundError extends RillError {
}
/** The stream was hard-deleted, or soft-deleted and you expected STREAM_EXISTS. */
export class StreamDeletedError extends RillError {
}
/** The retries ran out. A write may or may not have happened. */
export class UnavailableError extends RillError {
}
/** A client for one node, or for the nodes of a cluster. */
export class Client {
    /**
     * @param {string | string[]} [urls] The client only ever connects to these, even when it is
     *   redirected.
     * @param {ClientOptions} [options]
     */
    constructor(urls?: string | string[], options?: ClientOptions);
    /**
     * Appends events and acknowledges the messages in `done`, all or nothing.
     * @param {string} stream
     * @param {NewEvent | NewEvent[]} events
     * @param {{expectedVersion?: number, done?: Message | Message[]} & Condition} [options]
     * @returns {Promise<Appended>}
     */
    append(stream: string, events: NewEvent | NewEvent[], { expectedVersion, ...options }?: {
        expectedVersion?: number;
        done?: Message | Message[];
    } & Condition): Promise<Appended>;
    /**
     * Like append(), for several streams. Returns a result for each one with events.
     * @param {Write[]} writes
     * @param {{done?: Message | Message[]} & Condition} [options]
     * @returns {Promise<Record<string, Appended>>}
     */
    appendMany(writes: Write[], { done, ...condition }?: {
        done?: Message | Message[];
    } & Condition): Promise<Record<string, Appended>>;
    /**
     * Returns the events that a query selects, from all streams, in the order of "$all".
     * @param {Query} [query]
     * @param {QueryOptions} [options]
     * @returns {Promise<Events>}
     */
    query(query?: Query, { after, before, backwards, limit, ...unknown }?: QueryOptions): Promise<Events>;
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
    decide(query: Query, decision: (events: Events) => Write | Write[] | null | void | Promise<Write | Write[] | null | void>, { maxAttempts, ...unknown }?: {
        maxAttempts?: number;
    }): Promise<Record<string, Appended>>;
    /**
     * Iterates over a stream, an index or "$all", fetching pages as they are needed. A stream that
     * does not exist has no events.
     * @param {string} stream
     * @param {ReadOptions & Filter} [options]
     * @returns {AsyncGenerator<Event, void, undefined>}
     */
    read(stream: string, { start, backwards, limit, pageSize, ...filter }?: ReadOptions & Filter): AsyncGenerator<Event, void, undefined>;
    /**
     * Iterates over the existing events, then over each new one as it is written. The feed reconnects
     * for as long as it takes, without gaps or duplicates.
     * @param {string} stream
     * @param {FollowOptions & Filter} [options]
     * @returns {AsyncGenerator<Event, void, undefined>}
     */
    follow(stream: string, options?: FollowOptions & Filter): AsyncGenerator<Event, void, undefined>;
    /**
     * Refers to a consumer group of a stream, an index or "$all". Sends no request.
     * @param {string} stream
     * @param {string} name
     */
    group(stream: string, name: string): Group;
    /**
     * Returns a stream's metadata, or {} if it has none.
     * @param {string} stream
     * @returns {Promise<Record<string, any>>}
     */
    getMetadata(stream: string): Promise<Record<string, any>>;
    /**
     * Replaces a stream's metadata.
     * @param {string} stream
     * @param {Record<string, unknown>} metadata
     * @param {{expectedVersion?: number}} [options] The version is that of the stream "$$" + stream.
     */
    setMetadata(stream: string, metadata: Record<string, unknown>, options?: {
        expectedVersion?: number;
    }): Promise<Appended>;
    /**
     * Deletes a stream's events. After a `hard` delete its name can never be used again.
     * @param {string} stream
     * @param {{expectedVersion?: number, hard?: boolean}} [options]
     */
    delete(stream: string, { expectedVersion, hard, ...unknown }?: {
        expectedVersion?: number;
        hard?: boolean;
    }): Promise<void>;
    #private;
}
/** A consumer group, from Client.group(). Each message goes to one of its consumers. */
export class Group {
    /** @param {any} nodes @param {string} stream @param {string} name */
    constructor(nodes: any, stream: string, name: string);
    stream: string;
    name: string;
    /**
     * Creates the group, as an administrator. If it exists, changes nothing and returns false.
     * @param {GroupSettings} [settings]
     */
    create({ start, messageTimeoutMs, maxRetries, retryDelayMs, maxRetryDelayMs, pinned, types, streams, acl, ...unknown }?: GroupSettings): Promise<boolean>;
    /** Deletes the group and its parked messages, if it exists, as an administrator. */
    delete(): Promise<void>;
    /**
     * Returns the settings and counters that /openapi.json describes.
     * @returns {Promise<Record<string, any>>}
     */
    info(): Promise<Record<string, any>>;
    /**
     * Fetches up to `count` messages (at most 100). If there are none, waits `waitMs` for one.
     * @param {number} [count]
     * @param {{waitMs?: number}} [options]
     */
    receive(count?: number, { waitMs, ...unknown }?: {
        waitMs?: number;
    }): Promise<Message[]>;
    /**
     * Acknowledges messages, so that they are never redelivered.
     * @param {Message | Message[]} messages
     */
    ack(messages: Message | Message[]): Promise<void>;
    /**
     * Rejects messages, to be redelivered after the group's back-off or after a delay. Only a retry
     * without a delay counts towards the group's `maxRetries`. A message that has no retry left is
     * parked, with the first 500 bytes of `reason`, which is a text or an error.
     * @param {Message | Message[]} messages
     * @param {{afterMs?: number, reason?: unknown}} [options]
     */
    retry(messages: Message | Message[], { afterMs, reason, ...unknown }?: {
        afterMs?: number;
        reason?: unknown;
    }): Promise<void>;
    /**
     * Rejects messages, and does not redeliver them until they are replayed. The list of parked messages
     * shows the first 500 bytes of `reason`, which is a text or an error.
     * @param {Message | Message[]} messages
     * @param {{reason?: unknown}} [options]
     */
    park(messages: Message | Message[], { reason, ...unknown }?: {
        reason?: unknown;
    }): Promise<void>;
    /** Redelivers all parked messages, as an administrator. */
    replayParked(): Promise<void>;
    /**
     * Calls `handler` for one message after another until `signal` aborts, also across outages. When
     * the handler returns, its message is acknowledged, unless the handler has settled it. When it
     * throws, the message is retried; after the last retry, it is parked with the error as the
     * reason. In a pinned group, fetched messages that must wait for a retried one go back to the group.
     * @param {(message: Message) => unknown} handler
     * @param {ConsumeOptions} [options]
     */
    consume(handler: (message: Message) => unknown, { count, signal, onError, ...unknown }?: ConsumeOptions): Promise<void>;
    #private;
}
/**
 * An event to append.
 */
export type NewEvent = {
    type: string;
    /**
     * A Uint8Array, or anything that JSON.stringify() accepts.
     */
    data?: unknown;
    metadata?: Uint8Array<ArrayBufferLike> | Record<string, unknown> | undefined;
    /**
     * Without one, each call to append() generates one. Supply a UUID to make
     * the append idempotent across calls and restarts too.
     */
    id?: string | undefined;
    /**
     * Added to "$tags" in the metadata, which then cannot be bytes.
     */
    tags?: string | string[] | undefined;
};
/**
 * The events that have one of the `types`, if any are given, and all of the `tags`.
 */
export type Match = {
    types?: string | string[] | undefined;
    tags?: string | string[] | undefined;
};
/**
 * Selects the events that fit any of its items. An empty array selects every event.
 */
export type Query = Match | Match[];
export type Condition = {
    /**
     * Throw a ConditionFailedError if this selects an event.
     */
    failIfEventsMatch?: Query | undefined;
    /**
     * Only events after this position count.
     */
    after?: number | undefined;
};
/**
 * One stream's part of appendMany().
 */
export type Write = {
    stream: string;
    /**
     * Without events, the write is only a condition.
     */
    events?: NewEvent | NewEvent[] | undefined;
    expectedVersion?: number | undefined;
};
/**
 * The result of an append to one stream.
 */
export type Appended = {
    /**
     * The number of the last event you appended: expect it next time.
     */
    version: number;
    /**
     * Of the request's last event in $all, unless scavenged.
     */
    position: number | undefined;
    /**
     * The events were already there, perhaps from an automatic retry.
     */
    duplicate: boolean;
};
/**
 * A stored event.
 */
export type Event = {
    stream: string;
    /**
     * In its own stream.
     */
    number: number;
    /**
     * In $all.
     */
    position: number;
    /**
     * In the stream or index you are reading: the value for `start` and `after`.
     */
    offset: number;
    type: string;
    id: string;
    time: Date;
    /**
     * Parsed if it is JSON, else a Uint8Array.
     */
    data: any;
    /**
     * Likewise; {} if there is none.
     */
    metadata: any;
    /**
     * Sorted. Those that come from the server's rules are only included if you
     * used a query.
     */
    tags: string[];
};
/**
 * The result of query(). Pass its `after` to an append with the same query.
 */
export type Events = Event[] & {
    after: number;
};
/**
 * An event delivered by a consumer group. It is `settled` once you have acknowledged, retried or
 * parked it.
 */
export type Message = Event & {
    messageId: string;
    group: Group;
    settled: boolean;
};
export type Filter = {
    /**
     * Only events of these types. A final * matches any suffix.
     */
    types?: string | string[] | undefined;
    /**
     * Only events of these streams; * likewise.
     */
    streams?: string | string[] | undefined;
    /**
     * Only events written since then.
     */
    since?: Date | undefined;
};
export type ClientOptions = {
    user?: string | undefined;
    password?: string | undefined;
    /**
     * A bearer token, or a function that returns one. The
     * function is called again shortly before its token expires, and if the server refuses it.
     */
    token?: string | (() => string | Promise<string>) | undefined;
    /**
     * Have the cluster's master serve every request.
     */
    requireMaster?: boolean | undefined;
    /**
     * How long to wait for a silent node. Default: 10,000.
     */
    timeoutMs?: number | undefined;
    /**
     * How long to retry a request. Default: 30,000.
     */
    retryForMs?: number | undefined;
};
export type ReadOptions = {
    /**
     * The offset of the first event to return.
     */
    start?: number | undefined;
    backwards?: boolean | undefined;
    limit?: number | undefined;
    /**
     * Default: 500.
     */
    pageSize?: number | undefined;
};
export type QueryOptions = {
    /**
     * Only events after this position.
     */
    after?: number | undefined;
    /**
     * Only events before this position.
     */
    before?: number | undefined;
    backwards?: boolean | undefined;
    limit?: number | undefined;
};
export type FollowOptions = {
    /**
     * Only the events that this selects.
     */
    query?: Query | undefined;
    /**
     * Start after this offset instead of at the first event.
     */
    after?: number | "end" | undefined;
    /**
     * Start with the last so many events.
     */
    last?: number | undefined;
    /**
     * Ends the loop, without an error.
     */
    signal?: AbortSignal | undefined;
    /**
     * Called once, after the existing events.
     */
    onCaughtUp?: (() => unknown) | undefined;
    /**
     * Called if a restored backup has fewer events than you have
     * seen; the feed then restarts from the first event. Without it, the feed throws a RillError.
     */
    onStartOver?: (() => unknown) | undefined;
    /**
     * Called for outages. Default: console.error.
     */
    onError?: ((error: unknown) => void) | undefined;
    /**
     * Reconnect after so long without a heartbeat. Default: 45,000.
     */
    idleTimeoutMs?: number | undefined;
};
export type GroupSettings = {
    /**
     * The offset of the first event. Default: 0.
     */
    start?: number | "end" | undefined;
    /**
     * A message that is not acknowledged in this time is
     * redelivered. Default: 10,000.
     */
    messageTimeoutMs?: number | undefined;
    /**
     * After so many retries a message is parked. Default: 10.
     */
    maxRetries?: number | undefined;
    /**
     * The delay before a message's first retry. It doubles with each
     * later one. Default: 0.
     */
    retryDelayMs?: number | undefined;
    /**
     * The limit of that delay. Default: 60,000.
     */
    maxRetryDelayMs?: number | undefined;
    /**
     * Deliver the events of each stream one at a time, in order.
     */
    pinned?: boolean | undefined;
    /**
     * A filter, for a group of "$all".
     */
    types?: string | string[] | undefined;
    /**
     * A filter, for a group of "$all".
     */
    streams?: string | string[] | undefined;
    /**
     * The accounts and account groups that are allowed to consume.
     */
    acl?: string | string[] | undefined;
};
export type ConsumeOptions = {
    /**
     * How many messages to fetch at a time. All must be handled within the
     * group's message timeout. Default: 1.
     */
    count?: number | undefined;
    /**
     * Ends the loop after the current message. Messages that are left
     * over go back to the group.
     */
    signal?: AbortSignal | undefined;
    /**
     * Called for outages and for
     * what the handler throws. Default: console.error.
     */
    onError?: ((error: unknown, message?: Message) => void) | undefined;
};
