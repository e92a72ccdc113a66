// Addresses of the UI's pages: a path behind #, and what is asked for behind ?.

/** @typedef {Record<string, string | string[] | number | null | undefined>} Query what is empty is left out; a list is repeated */

/** @param {Query} query */
export function queryString(query) {
  const pairs = Object.entries(query).flatMap(([name, values]) => [values].flat().map((value) => [name, String(value ?? "")]));
  return new URLSearchParams(pairs.filter(([, value]) => value !== "")).toString();
}

/** @param {(string | number)[]} parts names as they are @param {Query} [query] */
export function address(parts, query = {}) {
  const text = queryString(query);
  return `#/${parts.map(encodeURIComponent).join("/")}${text === "" ? "" : `?${text}`}`;
}

/** The page that is shown. */
export function currentPage() {
  const [path, ...rest] = location.hash.replace(/^#\/?/, "").split("?");
  return { path: path.replace(/\/$/, ""), query: new URLSearchParams(rest.join("?")) };
}

/** What the page shows has another address from now on, without a step in the history. @param {string} hash */
export function rename(hash) {
  history.replaceState(history.state, "", hash);
}
