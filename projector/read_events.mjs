// The next events that a source reads behind a position, for debuggers: POST /projections/read-events.

import { randomUUID } from "node:crypto";

import { Unreadable } from "./feed.mjs";
import { GONE, nextOf, positionOf } from "./merge_input.mjs";
import { feedOf, namesOf } from "./source.mjs";

/**
 * @typedef {import("./source.mjs").Part} Part
 * @typedef {Map<string, number>} Places for each stream, or $all, the last that has been read
 * @typedef {{ count: number, as: string | null, signal: AbortSignal }} ReadOptions
 * @typedef {{ stream: string, position: number, line: string }} Entry
 */

const DEFAULT_EVENTS = 10;
const MAX_EVENTS = 1000;
const MAX_PAGE = 20; // events
const MAX_STREAMS = 100;
const MAX_BYTES = 900000; // of the events as they are sent; a node accepts replies of 1 MiB
const TIMEOUT_MS = 10000;
const DENIED = 401;

/** @param {any} query @param {string} member @returns {string[]} */
function namesIn(query, member) {
  const names = query?.[member] ?? [];
  if (Array.isArray(names) && names.every((name) => typeof name === "string" && name !== "")) return names;
  throw new Error(`query.${member} must be an array of names`);
}

/** @param {any} query the "definition" of a projection @returns {Part[]} */
function partsOf(query) {
  const events = query?.allEvents ? [] : namesIn(query, "events");
  const base = { streams: [], categories: [], events, options: {} };
  const names = namesOf({ ...base, streams: namesIn(query, "streams"), categories: namesIn(query, "categories") });
  if (query?.allStreams ? names.length > 0 : names.length === 0 || names.length > MAX_STREAMS)
    throw new Error(`query must have either allStreams, or 1 to ${MAX_STREAMS} streams and categories`);
  const accepts = (/** @type {string} */ line) => events.length === 0 || events.includes(JSON.parse(line).eventType);
  const sources = query.allStreams ? [{ allStreams: true }] : names.map((name) => ({ streams: [name] }));
  return sources.map((source) => ({ ...feedOf({ ...base, ...source }), accepts }));
}

/** @param {any} position @param {Part[]} parts @returns {Places} */
function placesOf(position, parts) {
  const given = new Map(Object.entries(position?.$s ?? {})).set("$all", position?.$p ?? position?.$c);
  const isInAll = parts[0].stream === "$all";
  const places = new Map(parts.map(({ stream }) => [stream, given.get(stream) ?? -1]));
  const fits = Object.keys(position ?? {}).length === 0 || (isInAll ? given.get("$all") : position.$s) !== undefined;
  if (fits && [...places.values()].every((place) => Number.isSafeInteger(place) && place >= -1)) return places;
  throw new Error(`position must be like ${isInAll ? '{"$c": 7, "$p": 7}' : '{"$s": {"STREAM": 7}}'}`);
}

/** @param {Places} places */
const printPlaces = (places) =>
  places.has("$all") ? { $c: places.get("$all"), $p: places.get("$all") } : { $s: Object.fromEntries(places) };

/** As many as fit in a reply. @param {import("./node.mjs").Node} node @param {Part} part @param {number} after
 * @param {ReadOptions} options @returns {Promise<Entry[]>} */
async function readPart(node, { stream, path: feed, accepts }, after, { count, as, signal }) {
  const [base, query = ""] = feed.split("?");
  const entries = [];
  let path = /** @type {string | null} */ (`${base}/${after + 1}/forward/${Math.min(count, MAX_PAGE)}?${query}`);
  for (let size = 0; path !== null; ) {
    const response = await node.requestWithRetry("GET", path, { headers: { Accept: "application/x-ndjson" }, as, signal });
    if (response.status === 404 || response.status === GONE) break;
    if (response.status !== 200) throw new Unreadable(`${stream}: ${response.body.toString().trim()}`, response.status);
    for (const line of response.body.toString().split("\n").filter((text) => text !== "" && accepts?.(text))) {
      entries.push({ stream, position: positionOf(line), line });
      size += line.length;
      if (entries.length === count || size > MAX_BYTES) return entries;
    }
    path = nextOf(response);
  }
  return entries;
}

/** Up to the one that fills a reply: behind it, a stream may have others that were not read. @param {Entry[]} entries */
function leading(entries) {
  let size = 0;
  const last = entries.find(({ line }) => (size += line.length) > MAX_BYTES);
  return last ? entries.filter(({ position }) => position <= last.position) : entries;
}

/** An event that is in several streams comes once. @param {Entry[]} entries in order @param {Places} places
 * @param {number} count */
function printPage(entries, places, count) {
  const events = [];
  let readerPosition = printPlaces(places);
  let bytes = 0;
  for (const [i, { stream, position, line }] of entries.entries()) {
    const parsed = JSON.parse(line);
    const { streamId, eventNumber, eventType, number, metadata = null, link } = parsed;
    const { data = Buffer.from(parsed.dataBase64 ?? "", "base64").toString() } = parsed;
    const isJson = parsed.sentAsJson ?? parsed.isJson ?? typeof data !== "string";
    places.set(stream, stream === "$all" ? position : number);
    if (entries[i + 1]?.position === position) continue;
    const event = { eventStreamId: streamId, eventNumber, eventType, data, metadata, linkMetadata: link?.metadata ?? null,
      isJson, readerPosition: printPlaces(places) };
    bytes += Buffer.byteLength(JSON.stringify(JSON.stringify(event)));
    if (bytes > MAX_BYTES && events.length === 0) throw new Error(`event ${eventNumber}@${streamId} is too large; read it from its stream`);
    if (bytes > MAX_BYTES || events.length === count) break;
    events.push(event);
    ({ readerPosition } = event);
  }
  return { correlationId: randomUUID(), readerPosition, events };
}

/**
 * @param {import("./node.mjs").Node} node @param {{ read: string, as: string | null }} request read: the request's body
 * @returns {Promise<{ outcome: string } | { fault: string, denied: boolean }>}
 */
export async function readEvents(node, { read, as }) {
  try {
    const { query, position, maxEvents } = Object(JSON.parse(read));
    const wanted = maxEvents ?? DEFAULT_EVENTS;
    if (!Number.isInteger(wanted) || wanted < 1) throw new Error("maxEvents must be a positive integer");
    const parts = partsOf(query);
    const places = placesOf(position, parts);
    const options = { count: Math.min(wanted, MAX_EVENTS), as, signal: AbortSignal.timeout(TIMEOUT_MS) };
    /** @type {Entry[]} */
    let entries = [];
    for (const part of parts) {
      entries.push(...(await readPart(node, part, places.get(part.stream) ?? -1, options)));
      entries = leading(entries.sort((a, b) => a.position - b.position));
    }
    return { outcome: JSON.stringify(printPage(entries, places, options.count)) };
  } catch (error) {
    return { fault: `The events cannot be read: ${/** @type {Error} */ (error).message}`,
      denied: error instanceof Unreadable && error.status === DENIED };
  }
}
