// Where the events of a projection come from: one live feed, or several that are merged.

import { byFirstDash } from "./category.mjs";

/** @typedef {import("./category.mjs").CategoryOf} CategoryOf */
/** @typedef {import("./engine/engine.mjs").Definition} Definition */
/**
 * @typedef {{ stream: string, path: string, accepts?: (line: string) => boolean, isRaw?: boolean, withoutSystem?: boolean,
 *   handled?: number }} Part
 *   a feed: places are positions in $all, else numbers in the stream; accepts: which lines are wanted; isRaw: links are not
 *   followed; withoutSystem: the node need not send events of the system's streams; handled: a number up to which another server has read it
 * @typedef {Part & { parts?: Part[] }} Source parts: it is these together, and places are positions
 */

const MAX_FILTER_BYTES = 1900; // bytes of a filter
const MAX_SEPARATE = 16; // streams that have a feed each
const MAX_FEEDS = 100;
const CATEGORY = "$ce-";
const TYPE = "$et-";
const INDEX = /^\$(et|bc|category|tag)-|^\$streams$/; // but for categories

/** @param {string[]} names @returns {string | null} as a filter lists them; null: it cannot */
function list(names) {
  const isPlain = names.every((name) => !/[,*]/.test(name.replace(/\*$/, "")));
  const text = names.join(",");
  return isPlain && Buffer.byteLength(text) <= MAX_FILTER_BYTES ? text : null;
}

/** @param {Definition} definition @returns {string[]} the streams and indexes that it reads */
export function namesOf({ streams, categories }) {
  const names = new Set([...streams, ...categories.map((category) => CATEGORY + category)]);
  if (names.has("$all")) throw new Error("use fromAll() to read all streams");
  return [...names];
}

/** @param {string} name @returns {string} what a filter of $all names in its place */
const inAll = (name) => (name.startsWith(CATEGORY) ? `${name.slice(CATEGORY.length)}-*` : name);

// A line of $all up to its type.  Names are JSON texts.
const HEAD = /^\{"streamId":("(?:[^"\\]|\\.)*"),"eventNumber":\d+,"number":(\d+),"position":(\d+),"eventType":("(?:[^"\\]|\\.)*")/;
const ORDINARY = /^"(\$\$)?[^$]/; // a stream that is not the system's, or its metastream
const HIDES_ALL = /"\$tb"\s*:\s*9223372036854775807/;

/**
 * Choose from $all what belongs to streams, categories and types.
 * @param {string[]} names @param {CategoryOf} categoryOf
 * @returns {(stream: string, type: string | null) => boolean} type: null for what came by a link
 */
function matcherOf(names, categoryOf) {
  const begins = (/** @type {string} */ begin) =>
    new Set(names.filter((name) => name.startsWith(begin)).map((name) => name.slice(begin.length)));
  const [streams, categories, types] = [new Set(names), begins(CATEGORY), begins(TYPE)];
  return (stream, type) => streams.has(stream) || categories.has(categoryOf(stream)) ||
    (type !== null && types.has(type) && !stream.startsWith("$"));
}

/** Many streams in one feed. @param {string[]} names @param {CategoryOf} categoryOf @returns {(line: string) => boolean} */
function filterOf(names, categoryOf) {
  const isRead = matcherOf(names, categoryOf);
  return (line) => {
    const [, stream, number, position, type] = HEAD.exec(line) ?? [];
    if (stream === undefined) return false;
    // By a link an event has another place than its own.
    return number === position ? isRead(JSON.parse(stream), JSON.parse(type)) : isRead(JSON.parse(line).link?.streamId ?? "", null);
  };
}

/**
 * Only $all without a filter shows all deletions, so what is read of it is chosen here: events of the streams, links
 * in them, and metadata by which one of them is deleted.
 * @param {Definition} definition @param {CategoryOf} categoryOf @returns {(line: string) => boolean}
 */
function deletionFilter(definition, categoryOf) {
  const names = namesOf(definition);
  const index = names.find((name) => INDEX.test(name));
  if (index) throw new Error(`$deleted works with streams and categories, not with ${index}`);
  const isChosen = matcherOf(names, categoryOf);
  const isRead = (/** @type {string} */ stream) => definition.allStreams ? !stream.startsWith("$") : isChosen(stream, null);
  return (line) => {
    const [, stream, , , type] = HEAD.exec(line) ?? [];
    if (stream === undefined || (type === '"$>"' && definition.allStreams)) return false;
    const name = JSON.parse(stream);
    return isRead(name) || (name.startsWith("$$") && isRead(name.slice(2)) && HIDES_ALL.test(line));
  };
}

/**
 * What fromAll() reads in KurrentDB when no types are named: ordinary streams with their metadata and deletions, also
 * what they no longer show.
 * @param {boolean} hasLinks @returns {(line: string) => boolean}
 */
function ordinaryFilter(hasLinks) {
  return (line) => {
    const [, stream, , , type] = HEAD.exec(line) ?? [];
    return stream !== undefined && ORDINARY.test(stream) && (type !== '"$>"' || hasLinks);
  };
}

// A connection applies a filter once for all readers that have the same function.
const [WITH_LINKS, WITHOUT_LINKS] = [ordinaryFilter(true), ordinaryFilter(false)];

/** @param {string} stream @param {[string, string | null][]} filters @returns {Part} */
function part(stream, ...filters) {
  const query = filters.flatMap(([name, listed]) => (listed ? [`${name}=${encodeURIComponent(listed)}`] : [])).join("&");
  return { stream, path: `/streams/${encodeURIComponent(stream)}${query && "?"}${query}` };
}

/**
 * Feeds for many streams: one of $all, with links, since its filter names something of the system's; and of each index
 * that cannot be recognized from a line.
 * @param {string[]} names @param {CategoryOf} categoryOf @returns {Part[]}
 */
function manyParts(names, categoryOf) {
  const separate = names.filter((name) => INDEX.test(name) && !name.startsWith(TYPE));
  if (separate.length > MAX_FEEDS) throw new Error(`${separate.length} indexes are too many to read together`);
  const others = names.filter((name) => !separate.includes(name));
  const isListed = others.every((name) => !/[,*]/.test(name) && !name.startsWith(TYPE) &&
    (categoryOf === byFirstDash || !name.startsWith(CATEGORY)));
  const listed = isListed ? list([...others.map(inAll), "$all"]) : null;
  const all = part("$all", ["stream", listed ?? "*,$all"]);
  return [listed ? all : { ...all, accepts: filterOf(others, categoryOf) }, ...separate.map((name) => part(name))];
}

/**
 * What to ask for.
 * @param {Definition} definition @param {{ isDry?: boolean, isTransient?: boolean, categoryOf?: CategoryOf }} [how]
 *   those who start these need not have the right to read $all; a dry run does without deletions
 * @returns {Source} Throws what cannot be read.
 */
export function feedOf(definition, { isDry = false, isTransient = false, categoryOf = byFirstDash } = {}) {
  if (definition.dialect === "kurrentdb" && definition.allStreams && definition.allEvents && !isDry && !isTransient)
    return { ...part("$all"), accepts: definition.options.$includeLinks === true ? WITH_LINKS : WITHOUT_LINKS, isRaw: true, withoutSystem: true };
  if (!isDry && definition.options.handlesDeletedNotifications)
    return { ...part("$all"), accepts: deletionFilter(definition, categoryOf), isRaw: true };
  const types = definition.events.some((type) => type.endsWith("*")) ? null : list(definition.events);
  // By these rules a feed that has caught up misses no event that $maxCount hides a moment later.
  const rules = definition.dialect === "kurrentdb" ? "kurrentdb" : null;
  if (definition.allStreams) return part("$all", ["stream", "*"], ["type", types], ["rules", rules]);
  const names = namesOf(definition);
  // The entries of $category-... are events of their own, but are chosen by the type of the one that began the stream.
  const one = (/** @type {string} */ name) =>
    part(name, ["type", name.startsWith("$category-") ? null : types], ["rules", name.startsWith("$") ? null : rules]);
  if (names.length === 1) return one(names[0]);
  const parts = names.length > MAX_SEPARATE ? manyParts(names, categoryOf) : names.map(one);
  return parts.length === 1 ? parts[0] : { ...part("$all", ["stream", "*"]), parts };
}
