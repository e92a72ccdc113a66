// Who may do what with a stream, and why; and the lists that decide it.

import { address } from "../address.js";
import { json, streamPath } from "../api.js";
import { h, namesIn } from "../dom.js";

/**
 * @typedef {{ right: string, roles: string | string[], from: string, isYours: boolean, policy?: string, startsWith?: string }} Right
 * @typedef {Record<string, string | string[]>} Acl
 */

/** @type {Map<string, [string, string]>} */
const RIGHTS = new Map([
  ["$r", ["Read", "its events"]],
  ["$w", ["Write", "append events"]],
  ["$d", ["Delete", "the stream"]],
  ["$mr", ["Read metadata", "this page"]],
  ["$mw", ["Write metadata", "including these permissions"]],
]);

/** @type {Record<string, string>} */
const GROUPS = { $all: "everyone", $admins: "administrators" };

/** @param {Right} right */
function people({ roles, from }) {
  const list = [roles].flat().map((role) => (role === "$all" && from === "$policies" ? "signed-in users" : role));
  return list.length === 0 ? "administrators only" : list.map((role) => GROUPS[role] ?? role).join(", ");
}

/** Which list says so. @param {Right} right */
function reason({ from, policy, startsWith }) {
  const settings = h("a", { href: address(["streams", "$settings"]) }, "$settings");
  if (from === "$acl") return "set on this stream";
  if (from === "$categoryAcl") return ["set for its category in ", settings];
  if (from === "$tagAcl") return ["set for its tag's key in ", settings];
  if (from === "$settings") return ["set in ", settings];
  if (from === "$policies") return policy ? `stream policy ${policy}${startsWith ? `, for ${startsWith}…` : ""}` : "no valid stream policy";
  return "default";
}

/** @param {Right} right */
function now(right) {
  if (right.from === "server") return h("span", { class: "dim" }, "no one (managed by the server)");
  return [h("strong", null, people(right)), h("span", { class: "dim" }, " (", reason(right), ") "),
    right.isYours ? null : h("span", { class: "tag warn" }, "not you")];
}

/** @param {string} text @returns {string | string[]} */
function parse(text) {
  const roles = namesIn(text);
  return roles.length === 1 ? roles[0] : roles;
}

/** @param {Right} right @param {Acl} acl */
function row(right, acl) {
  const [title, about] = RIGHTS.get(right.right) ?? [right.right, ""];
  const own = acl[right.right], verb = title.toLowerCase(), isFixed = right.from === "server";
  const decides = h("input", { type: "checkbox", "aria-label": `Override who can ${verb}`, checked: own !== undefined, disabled: isFixed });
  const input = h("input", { value: own === undefined ? "" : [own].flat().join(", "), spellcheck: "false", "aria-label": `Who can ${verb}`, placeholder: "administrators only" });
  const fault = h("p", { class: "fault", role: "alert" });
  const state = h("div", null, now(right));
  const update = () => {
    input.hidden = !decides.checked;
    state.hidden = decides.checked && own === undefined;
  };
  decides.addEventListener("change", () => {
    update();
    if (decides.checked) input.focus();
  });
  update();
  return { key: right.right, input, fault, value: () => (decides.checked ? parse(input.value) : undefined),
    element: h("tr", null, h("td", null, decides), h("th", { scope: "row" }, title, " ", h("small", { class: "dim" }, about)), h("td", null, state, input, fault)) };
}

/** The table of rights, and what it says when it is written. @param {string} stream @param {Acl} acl */
export async function accessTable(stream, acl) {
  /** @type {{ rights: Right[] }} */
  const { rights } = await json(streamPath(stream, "access"));
  const rows = rights.map((right) => row(right, acl));
  return {
    fields: rows,
    element: h("table", { class: "rights" },
      rights.some(({ from }) => from === "$policies") ? h("caption", { class: "dim" }, "Stream policies decide here. What you override applies once they are turned off.") : null,
      h("thead", null, h("tr", null, h("th", { scope: "col" }, "Override"), h("th", { scope: "col" }, "Permission"), h("th", { scope: "col" }, "Granted to"))),
      h("tbody", null, rows.map((r) => r.element))),
    /** @returns {Acl} */
    acl: () => Object.fromEntries(rows.flatMap((r) => {
      const value = r.value();
      return value === undefined ? [] : [[r.key, value]];
    })),
  };
}

export function explanation() {
  return h("details", { class: "explain" }, h("summary", null, "How permissions work"),
    h("ul", null,
      h("li", null, "Tick a permission to set it for this stream, then list logins or groups, separated by commas. ", h("code", null, "$all"), " means everyone, signed in or not."),
      h("li", null, "Members of ", h("code", null, "$admins"), " always have every permission."),
      h("li", null, "A permission that is not ticked comes from the ", h("code", null, "$settings"), " stream, which can set it for all streams or for a category. Otherwise the default applies."),
      h("li", null, "If you tick a permission and leave its list empty, only administrators have it.")));
}
