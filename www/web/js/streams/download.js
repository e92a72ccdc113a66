// Events saved as lines of JSON, which rillctl and every append take as they are.

import { send } from "../api.js";
import { h, notify, several } from "../dom.js";

const PAGE = 1000;
const LINES = "application/x-ndjson";

/** What no file should be called is replaced. @param {Blob} blob @param {string} name @param {string} ending */
export function save(blob, name, ending) {
  const url = URL.createObjectURL(blob);
  h("a", { href: url, download: name.replace(/[^\p{L}\p{N}$._-]+/gu, "_").slice(0, 100) + ending }).click();
  URL.revokeObjectURL(url);
}

/** @param {Response} response @returns {string} the next page's address; empty: there is none */
function nextOf(response) {
  const [, uri] = /<([^>]*)>; rel="next"/.exec(response.headers.get("Link") ?? "") ?? [];
  if (uri === undefined) return "";
  const { pathname, search } = new URL(uri);
  return pathname.slice(pathname.indexOf("/streams/")) + search;
}

/** Save the events of one page. @param {string} stream @param {string} path */
export async function savePage(stream, path) {
  const response = await send(path, { headers: { Accept: LINES } });
  save(await response.blob(), stream, ".ndjson");
}

/**
 * Save all events from the first on.  Their count is shown meanwhile.
 * @param {string} stream @param {string} path of the stream @param {string} query a filter
 */
export async function saveAll(stream, path, query) {
  const stopping = new AbortController();
  const statusText = h("span", null, "Downloading…");
  const note = h("p", { class: "notice" }, statusText, h("button", { type: "button", class: "plain", onclick: () => stopping.abort() }, "Cancel"));
  const parts = [];
  let next = `${path}/0/forward/${PAGE}${query && `?${query}`}`, count = 0;
  document.getElementById("notices")?.append(note);
  try {
    while (next !== "") {
      const response = await send(next, { headers: { Accept: LINES }, signal: stopping.signal });
      const text = await response.text();
      parts.push(new Blob([text]));
      count += text.split("\n").length - 1;
      statusText.textContent = `Downloading… ${several(count, "event")}`;
      next = nextOf(response);
    }
    save(new Blob(parts, { type: LINES }), stream, ".ndjson");
    notify(`Downloaded ${several(count, "event")}.`);
  } catch (error) {
    if (!stopping.signal.aborted) throw error;
  } finally {
    note.remove();
  }
}
