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

/** @param {Response} answer @returns {string} the next page's address; empty: there is none */
function nextOf(answer) {
  const [, uri] = /<([^>]*)>; rel="next"/.exec(answer.headers.get("Link") ?? "") ?? [];
  if (uri === undefined) return "";
  const { pathname, search } = new URL(uri);
  return pathname.slice(pathname.indexOf("/streams/")) + search;
}

/** Save the events of one page. @param {string} stream @param {string} path */
export async function savePage(stream, path) {
  const answer = await send(path, { headers: { Accept: LINES } });
  save(await answer.blob(), stream, ".ndjson");
}

/**
 * Save all events from the first on.  How many there are is told meanwhile.
 * @param {string} stream @param {string} path of the stream @param {string} query a filter
 */
export async function saveAll(stream, path, query) {
  const stopping = new AbortController();
  const said = h("span", null, "Downloading…");
  const note = h("p", { class: "notice" }, said, h("button", { type: "button", class: "plain", onclick: () => stopping.abort() }, "Cancel"));
  const parts = [];
  let next = `${path}/0/forward/${PAGE}${query && `?${query}`}`, count = 0;
  document.getElementById("notices")?.append(note);
  try {
    while (next !== "") {
      const answer = await send(next, { headers: { Accept: LINES }, signal: stopping.signal });
      const text = await answer.text();
      parts.push(new Blob([text]));
      count += text.split("\n").length - 1;
      said.textContent = `Downloading… ${several(count, "event")}`;
      next = nextOf(answer);
    }
    save(new Blob(parts, { type: LINES }), stream, ".ndjson");
    notify(`Downloaded ${several(count, "event")}.`);
  } catch (error) {
    if (!stopping.signal.aborted) throw error;
  } finally {
    note.remove();
  }
}
