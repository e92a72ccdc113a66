// Which rule allows or refuses each action on a stream: for the user, an account or a token.

import { command, isIn } from "./api.js";
import { field, fill, h } from "./dom.js";

/** @typedef {{ action: string, allowed: boolean, reason: string }} Decision */

/** @param {{ user: string, groups: string[], decisions: Decision[] }} answer */
function report({ user, groups, decisions }) {
  const rows = decisions.map(({ action, allowed, reason }) => h("tr", null, h("th", { scope: "row" }, action),
    h("td", null, h("span", { class: allowed ? "tag" : "tag warn" }, allowed ? "allowed" : "refused")), h("td", null, reason)));
  return h("section", { class: "card" }, h("h2", null, user || "Not signed in"),
    h("p", { class: "dim" }, groups.length > 0 ? `Groups: ${groups.join(", ")}` : "No groups"),
    h("table", null, h("thead", null, h("tr", null, ["Action", "Result", "Reason"].map((title) => h("th", { scope: "col" }, title)))), h("tbody", null, rows)));
}

/** @param {string} text a login, a token or nothing */
function subjectOf(text) {
  if (text === "") return {};
  return /^(Bearer )?ey[\w-]{10,}\.[\w-]+\./.test(text) ? { token: text.replace(/^Bearer /, "") } : { account: text };
}

/** @param {{ main: HTMLElement, query: URLSearchParams }} view */
export async function checkAccessView({ main, query }) {
  document.title = "Check access · Rill";
  const plain = { autocomplete: "off", autocapitalize: "none", spellcheck: "false" };
  const stream = h("input", { ...plain, required: true, autofocus: true, value: query.get("stream")?.replace(/^\$\$/, "") ?? "" });
  const subject = h("input", plain);
  const fault = h("p", { class: "fault", role: "alert" }), result = h("div", { "aria-live": "polite" });
  fill(main, h("div", { class: "title" }, h("h1", null, "Check access")),
    h("form", { class: "card", onsubmit: check }, field("Stream", stream),
      isIn("$admins") ? field("Login or token", subject, "Leave it empty to check your own access.") : null, fault,
      h("div", { class: "actions" }, h("button", { class: "primary" }, "Check"))), result);
  if (stream.value !== "") await check();

  /** @param {Event} [event] */
  async function check(event) {
    event?.preventDefault();
    fill(fault);
    fill(result);
    try {
      const answer = await command("POST", "/access", { stream: stream.value, ...subjectOf(subject.value.trim()) });
      fill(result, report(await answer.json()));
    } catch (error) {
      fill(fault, /** @type {Error} */ (error).message);
    }
  }
}
