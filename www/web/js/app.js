// From the address behind # to a view.  A view gets where it is to stand and a
// signal that ends its requests when somebody goes elsewhere.

import { address, currentPage } from "./address.js";
import { ApiError, BASE, detectInsecure, isIn, isInsecure, user } from "./api.js";
import { fill, h } from "./dom.js";
import { checkAccessView } from "./check_access.js";
import { appendView } from "./streams/append.js";
import { auditView } from "./audit/audit.js";
import { categoriesView } from "./streams/categories.js";
import { connectorView, connectorsView } from "./connectors/connectors.js";
import { newConnectorView } from "./connectors/settings.js";
import { eventView } from "./streams/event.js";
import { groupView, newGroupView } from "./groups/group.js";
import { groupsView } from "./groups/groups.js";
import { logView } from "./node/log.js";
import { lookupView } from "./streams/lookup.js";
import { metadataView } from "./streams/metadata.js";
import { nodeView } from "./node/node.js";
import { overviewView } from "./node/overview.js";
import { newProjectionView, projectionView } from "./projections/projection.js";
import { projectionsView } from "./projections/projections.js";
import { search } from "./streams/search.js";
import { end, share } from "./session.js";
import { settingsView } from "./node/settings.js";
import { signInView } from "./signin.js";
import { sizesView } from "./streams/sizes.js";
import { streamView } from "./streams/stream.js";
import { streamsView } from "./streams/streams.js";
import { watchTimes } from "./widgets/time.js";
import { hasUnsaved, mayLeave } from "./widgets/unsaved.js";
import { newUserView, userView, usersView } from "./users.js";

const routes = [
  [/^$/, "overview", overviewView],
  [/^streams$/, "streams", streamsView],
  [/^streams\/([^/]+)$/, "streams", streamView],
  [/^streams\/([^/]+)\/metadata$/, "streams", metadataView],
  [/^streams\/([^/]+)\/(\d+)$/, "streams", eventView],
  [/^streams\/([^/]+)\/([0-9A-Fa-f]+|head)\/(forward|backward)\/(\d+)$/, "streams", streamView],
  [/^id\/([^/]+)$/, "", lookupView],
  [/^categories$/, "categories", categoriesView],
  [/^sizes$/, "categories", sizesView],
  [/^groups$/, "groups", groupsView],
  [/^groups\/new$/, "groups", newGroupView],
  [/^groups\/([^/]+)\/([^/]+)$/, "groups", groupView],
  [/^projections$/, "projections", projectionsView],
  [/^projections\/new$/, "projections", newProjectionView],
  [/^projection\/([^/]+)$/, "projections", projectionView],
  [/^connectors$/, "connectors", connectorsView],
  [/^connectors\/new$/, "connectors", newConnectorView],
  [/^connector\/([^/]+)$/, "connectors", connectorView],
  [/^append(?:\/([^/]+))?$/, "streams", appendView],
  [/^users$/, "users", usersView],
  [/^users\/new$/, "users", newUserView],
  [/^users\/edit\/([^/]+)$/, "users", userView],
  [/^access$/, "users", checkAccessView],
  [/^audit$/, "users", auditView],
  [/^node$/, "node", nodeView],
  [/^node\/log$/, "node", logView],
  [/^node\/settings$/, "node", settingsView],
  [/^sign-in$/, "", signInView],
];

const main = document.getElementById("content");
const menu = /** @type {HTMLElement} */ (document.getElementById("menu"));
let current = new AbortController();
let shownHash = "", isAsking = false;

function find() {
  const { path: asked, query } = currentPage();
  // Bookmarks have the list of streams at the root, with its filter.
  const path = asked === "" && query.toString() !== "" ? "streams" : asked;
  for (const [pattern, name, view] of routes) {
    const match = pattern.exec(path);
    if (match) return { name, view, args: match.slice(1).map(decode), query };
  }
  return { name: "", view: lost, args: [], query };
}

function decode(text) {
  if (text === undefined) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function lost({ main: where }) {
  fill(where, h("section", { class: "card narrow" }, h("h1", null, "Not found"), h("p", null, "There is no such page."), h("a", { class: "button", href: "#/streams" }, "All streams")));
}

function sayWho() {
  const who = /** @type {HTMLElement} */ (document.getElementById("who"));
  if (isInsecure()) {
    fill(who, h("span", { class: "tag warn", title: "Sign-in is off: everyone who can reach this node has all rights." }, "Insecure"));
    return;
  }
  if (user() === null) {
    fill(who, h("a", { href: "#/sign-in", class: "button" }, "Sign in"));
    return;
  }
  const { login } = user(), subject = /^\$token:[^:]+:(.*)/.exec(login)?.[1];
  fill(who, subject === undefined ? h("a", { href: `#/users/edit/${encodeURIComponent(login)}`, title: "Your account" }, login)
    : h("a", { href: "#/access", title: login }, subject),
    h("button", { type: "button", class: "plain", onclick: leave }, "Sign out"));
}

async function leave() {
  if (!(await mayLeave())) return;
  end();
  show();
}

// What a view could not show, and what may be done about it.
function explain(place, error, [stream]) {
  const denied = error instanceof ApiError && error.status === 401;
  const title = denied ? (user() ? "Permission denied" : "Please sign in") : error.status === 404 ? "Not found"
    : error.status === 410 ? "Permanently deleted" : "This page could not be loaded";
  fill(place, h("section", { class: "card narrow" }, h("h1", null, title), h("p", null, error.message.replace(/^Not Found\. /, "")),
    denied ? h("a", { class: "button", href: "#/sign-in", onclick: remember }, user() ? "Use another account" : "Sign in")
      : h("button", { type: "button", onclick: show }, "Try again"), " ",
    denied && stream && user() ? [h("a", { class: "button", href: address(["access"], { stream }) }, "Why was I refused?"), " "] : null,
    error.status === 404 && stream ? h("a", { class: "button", href: address(["streams", stream]) }, `Go to ${stream}`)
      : h("a", { class: "button", href: "#/streams" }, "All streams")));
  if (!(error instanceof ApiError)) console.error(error);
}

function remember() {
  sessionStorage.setItem("rill.return", location.hash);
}

async function show() {
  current.abort();
  current = new AbortController();
  shownHash = location.hash;
  // An entry of the history without a state is a new one.
  history.replaceState("shown", "");
  menu.setAttribute("aria-expanded", "false");
  const { name, view, args, query } = find();
  for (const link of document.querySelectorAll("[data-nav]")) {
    if (link.dataset.nav === name) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
    if (link.dataset.nav === "users") link.hidden = isInsecure() || !isIn("$admins");
    if (link.getAttribute("data-nav") === "connectors") link.toggleAttribute("hidden", !isIn("$admins"));
  }
  sayWho();
  document.title = "Rill";
  const { signal } = current;
  // A place of its own: a view that comes late cannot stand in another's.
  const where = h("div");
  try {
    await view({ main: where, signal, args, query });
  } catch (error) {
    if (!signal.aborted) explain(where, error, name === "streams" ? args : []);
  }
  if (signal.aborted) return;
  fill(main, where);
  where.querySelector("[autofocus]")?.focus();
}

// The address has changed already when the browser tells of it.  For a user who stays, it is changed back.
async function navigate() {
  if (isAsking || (hasUnsaved() && location.hash === shownHash)) return;
  document.querySelector("dialog")?.close();
  isAsking = true;
  const leaves = await mayLeave();
  isAsking = false;
  if (leaves) {
    await show();
    window.scrollTo(0, 0);
  } else if (history.state === null) history.back();
  else if (location.hash !== shownHash) history.pushState("shown", "", shownHash);
}

search(document.getElementById("go"));
watchTimes(/** @type {HTMLElement} */ (document.getElementById("times")));
menu.addEventListener("click", () => menu.setAttribute("aria-expanded", String(menu.getAttribute("aria-expanded") !== "true")));
document.getElementById("pages")?.addEventListener("click", () => menu.setAttribute("aria-expanded", "false"));

// Its address would be taken for that of a page.
document.querySelector(".skip")?.addEventListener("click", (event) => {
  event.preventDefault();
  main?.focus();
});

document.addEventListener("keydown", (event) => {
  // The editor is in a shadow root.
  const target = /** @type {HTMLElement} */ (event.composedPath()[0]);
  const typing = target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName);
  if (event.key === "Escape") menu.setAttribute("aria-expanded", "false");
  if (event.key === "/" && !typing && !event.ctrlKey && !event.metaKey) {
    event.preventDefault();
    document.getElementById("go-name").focus();
  }
});

window.addEventListener("hashchange", navigate);
await Promise.all([detectInsecure(), share(BASE, () => (hasUnsaved() ? sayWho() : show()))]);
show();
