// Where a stream's category ends, as the query of $by_category says: see store/events/index_rule.h.

/** @typedef {(stream: string) => string} CategoryOf "" if it has none */

/** @type {CategoryOf} */
export const byFirstDash = (stream) => stream.slice(0, Math.max(0, stream.indexOf("-")));

/** @param {unknown} query @returns {CategoryOf} byFirstDash itself if that is what it says, or if it is not valid */
export function categoryRule(query) {
  const [, which = "last", separator] = /^(?:(first|last)[ \t\r]*\n)?([^\n])$/iu.exec(typeof query === "string" ? query.trim() : "") ?? [];
  const isLast = which.toLowerCase() === "last";
  if (separator === undefined || (!isLast && separator === "-")) return byFirstDash;
  return (stream) => stream.slice(0, Math.max(0, isLast ? stream.lastIndexOf(separator) : stream.indexOf(separator)));
}

/** @param {import("./node.mjs").Node} node @param {AbortSignal} [signal] @returns {Promise<CategoryOf>} */
export async function readCategoryRule(node, signal) {
  return categoryRule((await node.newest("$projections-$by_category", signal))?.data?.query);
}
