// Links and the events that they lead to, where a feed gives only one of them.

import { address } from "./node.mjs";

const MAX_PAGE = 4096;

/** @typedef {{ stream: string, as: string | null, signal?: AbortSignal }} From as: for whom it is read */

/** @param {string} stream @param {string} line of its feed @returns {number | null} the link's number; null: it is none */
function linkOf(stream, line) {
  const { streamId, eventNumber, number } = JSON.parse(line);
  return streamId === stream && eventNumber === number ? null : number;
}

/** The members of an event's metadata: of one whose data is no JSON they come as a text.
 * @param {unknown} metadata as a line has it @returns {Record<string, any>} */
export function membersOf(metadata) {
  if (typeof metadata === "object") return metadata ?? {};
  try {
    return Object(JSON.parse(String(metadata)));
  } catch {
    return {};
  }
}

/**
 * The event that a link event leads to, as a feed that follows links shows it; the link, if it leads nowhere.
 * @param {import("./node.mjs").Node} node @param {From} from @param {string} line of the link @returns {Promise<string>}
 */
async function follow(node, { as, signal }, line) {
  const { data, streamId, eventNumber, position, metadata } = JSON.parse(line);
  const [, number, stream] = /^(\d+)@(.+)$/s.exec(String(data)) ?? [];
  if (stream === undefined) return line;
  const response = await node.requestWithRetry("GET", `${address(stream)}/${number}/forward/1`, {
    headers: { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" }, as, signal });
  const [event] = response.status === 200 ? response.body.toString().split("\n") : [""];
  if (event === "" || JSON.parse(event).eventNumber !== Number(number)) return line;
  const link = { streamId, eventNumber, position, metadata: membersOf(metadata) };
  return `${event.slice(0, -1)},"link":${JSON.stringify(link)}}`;
}

/**
 * Events in place of the links that lead to them.
 * @param {import("./node.mjs").Node} node @param {From} from @param {string[]} lines of a feed that follows none
 * @returns {Promise<string[]>}
 */
export function followLinks(node, from, lines) {
  return Promise.all(lines.map((line) => (line.includes('"eventType":"$>"') ? follow(node, from, line) : line)));
}

/**
 * Read the entries of an index, if the source uses them.  Feeds include all other links.
 * @param {import("./node.mjs").Node} node @param {From} from @param {string} source @param {string[]} lines of a feed
 * @returns {Promise<(string | null)[]>} for each line that of its link; none, if they are not needed
 */
export async function readLinks(node, { stream, as, signal }, source, lines) {
  if (!stream.startsWith("$") || stream === "$all" || !source.includes("linkMetadata")) return [];
  const numbers = lines.map((line) => linkOf(stream, line));
  const last = Math.max(...numbers.map((number) => number ?? -1));
  /** @type {Map<number, string | null>} */
  const found = new Map();
  for (const number of numbers) {
    if (number === null || found.has(number)) continue;
    found.set(number, null); // it may have gone meanwhile
    const count = Math.min(MAX_PAGE, last - number + 1);
    const response = await node.requestWithRetry("GET", `${address(stream)}/${number}/forward/${count}`, {
      headers: { Accept: "application/x-ndjson", "ES-ResolveLinkTos": "False" }, as, signal });
    if (response.status !== 200) continue;
    for (const line of response.body.toString().split("\n")) if (line !== "") found.set(JSON.parse(line).number, line);
  }
  return numbers.map((number) => (number === null ? null : found.get(number) ?? null));
}
