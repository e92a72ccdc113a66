// The audit log: who did what, narrowed by user, action and subject.

import { address } from "../address.js";
import { json } from "../api.js";
import { fill, h, several, withCode } from "../dom.js";
import { scan } from "../streams/scan.js";
import { when } from "../widgets/time.js";
import { newestPath, readRecords } from "./records.js";
import { ACTIONS, details, inWords, sentence, subjectsOf } from "./sentences.js";

const PAGE = 50;

/**
 * @typedef {import("./sentences.js").AuditRecord} AuditRecord
 * @typedef {{ user: string, action: string, subject: string }} Filter
 */

/** @param {string} wanted a name, or its beginning and * @param {string[]} names */
const isAmong = (wanted, names) => wanted === "" || names.some((name) => (wanted.endsWith("*") ? name.startsWith(wanted.slice(0, -1)) : name === wanted));

/** A person's name also finds their tokens, and what they did on a node. @param {Filter} filter @param {AuditRecord} record */
function isWanted({ user, subject }, record) {
  const login = record.user ?? "";
  return isAmong(user, [login, login.replace(/^\$(token:[^:]+|local):/, "")]) && isAmong(subject, subjectsOf(record));
}

/** The node looks for the names anywhere in a record, and isWanted() does the rest. @param {Filter} filter */
function firstPath({ user, action, subject }) {
  const actions = action === "SignInFailed" ? [action, "MoreSignInsFailed"] : [action].filter(Boolean);
  return newestPath(PAGE, { type: actions.map((each) => `$${each}`).join(), contains: [user, subject].map((name) => name.replace(/\*$/, "").replace(/["\\].*/s, "")) });
}

/** @param {Filter} filter */
function filterForm(filter) {
  /** @param {string} id @param {string} value @param {string} placeholder */
  const input = (id, value, placeholder) => h("input", { id, value, placeholder, autocomplete: "off", autocapitalize: "none", spellcheck: "false", onchange: go });
  /** @param {string} name */
  const option = (name) => h("option", { value: name, selected: name === filter.action }, inWords(name).replace(/^./, (first) => first.toUpperCase()));
  const user = input("by-user", filter.user, "e.g. ann"), subject = input("by-subject", filter.subject, "e.g. order-*");
  const isListed = filter.action === "" || Object.values(ACTIONS).some((topic) => filter.action in topic);
  const action = h("select", { id: "by-action", onchange: go }, h("option", { value: "" }, "All"), !isListed && option(filter.action),
    Object.entries(ACTIONS).map(([label, topic]) => h("optgroup", { label }, Object.keys(topic).map(option))));

  function go() {
    location.hash = address(["audit"], { user: user.value.trim(), action: action.selectedOptions[0].value, subject: subject.value.trim() });
  }

  return h("form", { class: "filters", onsubmit: (/** @type {Event} */ event) => event.preventDefault() },
    Object.entries({ User: user, Action: action, Subject: subject }).map(([title, control]) => h("label", { for: control.id }, h("span", null, title), control)),
    Object.values(filter).some(Boolean) && h("a", { class: "button", href: "#/audit" }, "Clear"));
}

/** @param {AuditRecord} record */
function item(record) {
  const more = details(record);
  return h("li", null, h("p", null, sentence(record)), when(record.time), more && h("small", null, more));
}

/** @param {{ main: Element, signal: AbortSignal, query: URLSearchParams }} view */
export async function auditView({ main, signal, query }) {
  document.title = "Audit log · Rill";
  const filter = { user: query.get("user") ?? "", action: query.get("action") ?? "", subject: query.get("subject") ?? "" };
  const list = h("ol", { class: "brief audit", "aria-label": "Records" }), searching = h("div");
  const none = h("p", { class: "empty" }, Object.values(filter).some(Boolean) ? "No records match these filters." : "Nothing has been recorded.");
  const older = h("button", { type: "button", onclick: readOlder }, "Show older");
  /** @type {string | undefined} */
  let next = firstPath(filter);
  let wanted = PAGE;
  const isDone = () => next === undefined || list.children.length >= wanted;

  /** @param {AbortSignal} stepSignal */
  async function step(stepSignal) {
    const page = await readRecords(next ?? "", stepSignal);
    list.append(...page.records.filter((record) => isWanted(filter, record)).map(item));
    next = page.next;
    none.hidden = list.children.length > 0 || next !== undefined;
    older.hidden = next === undefined || !isDone();
  }

  function search() {
    fill(searching, !isDone() && scan({ step, isDone, progress: () => `Found ${several(list.children.length, "record")}` }, signal));
  }

  function readOlder() {
    wanted = list.children.length + PAGE;
    older.hidden = true;
    search();
  }

  /** @type {[{ name: string, value: string }[], void]} */
  const [options] = await Promise.all([json("/info/options", { signal }), step(signal)]);
  const isOff = options.some(({ name, value }) => name === "audit" && value === "false");
  fill(main, h("div", { class: "title" }, h("h1", null, "Audit log"), h("a", { class: "button", href: address(["streams", "$audit-log"]) }, "As events")),
    isOff && h("ul", { class: "concerns" }, h("li", { class: "urgent" }, h("strong", null, "The audit log is off on this node, so changes are not recorded."),
      withCode(' Set `"audit": true` on all nodes, and restart them.'))),
    h("section", { class: "card" }, h("div", { class: "above" }, filterForm(filter)), list, none, searching, h("div", { class: "pager" }, older)));
  search();
}
