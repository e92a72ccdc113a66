// The fields of an event that a rule can take tags from, and a name for each tag.

import { isJson } from "../widgets/json.js";

const MAX_DEPTH = 16;
const MAX_NAME_BYTES = 64;

/** @typedef {{ from: string, in: string, names: string[] }} Field names: the members on the way to it */

/** @param {unknown} value @param {string} from @param {string[]} names @param {number} depth @returns {Generator<[string, string[]]>} */
function* leaves(value, from, names, depth) {
  if (value === null || depth > MAX_DEPTH) return;
  if (typeof value !== "object") yield [from, names];
  else if (Array.isArray(value)) {
    // A rule takes all the plain values of an array by the array's own pointer.
    for (const each of value) yield* leaves(each, typeof each === "object" ? `${from}/*` : from, names, depth + 1);
  } else {
    for (const [name, each] of Object.entries(value))
      yield* leaves(each, `${from}/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`, [...names, name], depth + 1);
  }
}

/** Without the node's own members of metadata, such as $tags. @param {string | undefined} text @param {string} part data or metadata @returns {Field[]} */
export function fieldsOf(text, part) {
  if (text === undefined || !isJson(text)) return [];
  return [...new Map(leaves(JSON.parse(text), "", [], 0))].map(([from, names]) => ({ from, in: part, names }))
    .filter(({ names }) => names.length > 0 && !(part === "metadata" && names[0].startsWith("$")));
}

/** customer for /customer/id and /customerId, and the category for /id. @param {Field} field @param {string} category */
export function tagName({ names }, category) {
  const words = [category, ...names].map((name) => name.replace(/(^|[_-])(id|Id|ID)s?$|(?<=[a-z\d])(Id|ID)s?$/, "").replace(/[:,\s]+/g, "-"));
  const word = words.filter((each) => each !== "").pop() ?? "id";
  return word.slice(0, new TextEncoder().encodeInto(word, new Uint8Array(MAX_NAME_BYTES)).read);
}
