// Addresses of the UI's pages: a path behind #, and what is asked for behind ?.

/**
 * @param {(string | number)[]} parts names as they are
 * @param {Record<string, string | number | null | undefined>} [query] what is empty is left out
 */
export function address(parts, query = {}) {
  const parameters = Object.entries(query).filter(([, value]) => value !== "" && value !== null && value !== undefined);
  const text = new URLSearchParams(parameters.map(([name, value]) => [name, String(value)])).toString();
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
