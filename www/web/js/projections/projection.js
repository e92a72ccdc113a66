// One projection: its status, its source and what it has computed; and a new one.

import { address } from "../address.js";
import { command, isIn, json, send, user } from "../api.js";
import { lastChange } from "../audit/last_change.js";
import { computedCard, path } from "./state.js";
import { confirmed, fill, field, h, notify } from "../dom.js";
import { JAVASCRIPT, dryRun } from "./dryrun.js";
import { editor } from "./editor.js";
import { poll } from "../groups/groups.js";
import { kind, progress, tag, word } from "./projections.js";
import { guard, release } from "../widgets/unsaved.js";
import { excerpt } from "../widgets/viewer.js";

const EXAMPLE = `// Counts events by their type.
fromAll().when({
  $init: () => ({}),
  $any: (counts, event) => {
    counts[event.eventType] = (counts[event.eventType] ?? 0) + 1;
  }
})
`;

/**
 * @typedef {import("./projections.js").Projection} Projection
 * @typedef {{ query: string, emitEnabled?: boolean, definition: import("./state.js").Definition }} Query
 */

/** @param {unknown} error */
const reason = (error) => /** @type {Error} */ (error).message;

/**
 * A source that can be edited and tried.
 * @param {{ source: string, emits: boolean, isFixed: boolean, signal: AbortSignal }} of
 */
async function workbench({ source, emits, isFixed, signal }) {
  const edited = await editor("Source", source, isFixed);
  const writes = h("input", { type: "checkbox", checked: emits, disabled: isFixed });
  const trial = dryRun(edited, () => writes.checked, signal);
  const typed = () => ({ body: edited.source, query: `emit=${writes.checked ? "yes" : "no"}` });
  let saved = typed();
  const isChanged = () => edited.source !== saved.body || typed().query !== saved.query;
  guard(signal, isChanged);
  signal.addEventListener("abort", edited.close);
  return {
    edited,
    isChanged,
    /** Send the source, and show why if it is refused. @param {string} method @param {string} where ends with ? or & */
    async save(method, where) {
      const sent = typed();
      edited.clearError();
      try {
        await send(where + sent.query, { method, headers: JAVASCRIPT, body: sent.body });
        saved = sent;
        return true;
      } catch (error) {
        edited.showError(reason(error));
        return false;
      }
    },
    outcome: trial.element,
    fields: [edited.element, h("p", null, h("label", { class: "switch" }, writes, "Allow it to write events with emit() and linkTo()"))],
    trial: user() === null ? null : trial.button,
  };
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function newProjectionView({ main, signal }) {
  document.title = "New projection · Rill";
  const name = h("input", { required: true, placeholder: "sales", spellcheck: "false", autocomplete: "off", autofocus: true });
  const kinds = h("select", null, h("option", { value: "continuous" }, "Continuous"), h("option", { value: "onetime" }, "One-time"));
  const bench = await workbench({ source: EXAMPLE, emits: false, isFixed: false, signal });
  fill(main, h("div", { class: "title" }, h("h1", null, "New projection")),
    h("div", { class: "workbench" }, h("form", { class: "card", onsubmit: create }, h("div", { class: "columns" }, field("Name", name), field("Mode", kinds, "A one-time projection stops after the existing events.")),
      bench.fields, h("div", { class: "actions" }, h("button", { class: "primary" }, "Create"), bench.trial)),
    h("div", null, bench.outcome, help())));

  /** @param {Event} event */
  async function create(event) {
    event.preventDefault();
    if (await bench.save("POST", `/projections/${kinds.value}?name=${encodeURIComponent(name.value)}&`)) location.hash = address(["projection", name.value]);
  }
}

function help() {
  const begins = [["fromAll()", "all streams"], ["fromCategory('order')", "one category"], ["fromStream('order-1')", "one stream"]];
  const then = [[".foreachStream()", "a state for each stream"], [".partitionBy(event => …)", "a state for each value"], [".when({…})", "a handler for each event type"],
    [".transformBy(state => …)", "a result derived from the state"]];
  const list = (/** @type {string[][]} */ words) => h("dl", { class: "facts stacked" }, words.map(([code, text]) => [h("dt", null, h("code", null, code)), h("dd", null, text)]));
  return h("section", { class: "card" }, h("h2", null, "Start with a selector"), list(begins), h("h2", { class: "next" }, "Then add, as needed"), list(then),
    h("p", null, "A dry run tries the source on the newest 1,000 events and writes nothing."));
}

/** Why it stopped, with ways to the event and the line. @param {string} text @param {import("./editor.js").Editor} edited */
function faultNote(text, edited) {
  const [, number, stream] = /\bevent (\d+)@(.+?): /.exec(text) ?? [];
  return h("section", { class: "card stopped" }, h("p", { class: "fault" }, excerpt(text, 1000)), h("div", { class: "actions" },
    /^Line \d/.test(text) ? h("button", { type: "button", onclick: () => edited.goToLine(text) }, "Go to the line") : null,
    stream === undefined ? null : h("a", { class: "button", href: address(["streams", stream, number]) }, "Open the event")));
}

/** @param {Projection} p */
function facts(p) {
  /** @type {[string, any][]} */
  const list = [["Status", tag(p)], ["Progress", progress(p)], ["Position", p.position || "—"], ["Events processed", p.eventsProcessedAfterRestart.toLocaleString()], ["Mode", kind(p)]];
  if (p.rights) list.push(["Rights", p.rights.join(", ")]);
  if (p.unreadable) list.push(["Unreadable events", p.unreadable.toLocaleString()]);
  return list.map(([name, value]) => [h("dt", null, name), h("dd", { class: "number" }, value)]);
}

/** A form for its roles. @param {string} name @param {() => Promise<unknown>} refresh */
function rightsForm(name, refresh) {
  const roles = h("input", { required: true, placeholder: "sales, billing", spellcheck: "false", autocomplete: "off" });
  const accept = h("button", { type: "button", class: "danger", onclick: acceptLoss }, "Go on without the stream…");

  /** @param {object} settings */
  async function configure(settings) {
    try {
      await command("PUT", path(name, "config"), settings);
      notify(`Changed the rights of ${name}.`);
      await refresh();
    } catch (error) {
      notify(reason(error), "fault");
    }
  }

  async function acceptLoss() {
    if (await confirmed("Go on without the stream?", "From now on, the projection skips the events of all streams that have been closed to it so far.", "Skip these events"))
      await configure({ acceptLostRights: true });
  }

  /** @param {Event} event */
  function save(event) {
    event.preventDefault();
    return configure({ rights: roles.value });
  }

  return {
    element: h("form", { class: "card", onsubmit: save }, h("h2", null, "Rights"),
      field("Roles", roles, "It reads and writes with these, whatever becomes of its creator's account."),
      h("div", { class: "actions" }, h("button", null, "Change rights"), accept)),
    /** What has been typed stays. @param {Projection} p */
    show(p) {
      roles.defaultValue = p.rights?.join(", ") ?? "";
      accept.hidden = !p.stateReason.includes("acceptLostRights");
    },
  };
}

/** What may be done with it. @param {string} name @param {() => Promise<unknown>} refresh */
function commands(name, refresh) {
  /** @param {string} verb @param {string} done */
  async function sendCommand(verb, done) {
    try {
      await command("POST", path(name, "command", verb));
      notify(done);
      await refresh();
    } catch (error) {
      notify(reason(error), "fault");
    }
  }

  async function reset() {
    if (await confirmed(`Reset ${name}?`, "The projection discards its state and starts over from the first event. Events that it has already written are kept, and will be written again.", "Reset the projection"))
      await sendCommand("reset", `Reset ${name}.`);
  }

  async function remove() {
    if (!(await confirmed(`Delete ${name}?`, "Its source and state are deleted. The results and events that it has written are kept.", "Delete the projection"))) return;
    try {
      await command("POST", path(name, "command", "disable"));
      await command("DELETE", path(name));
      notify(`Deleted ${name}.`);
      release();
      location.hash = "#/projections";
    } catch (error) {
      notify(reason(error), "fault");
    }
  }

  const enable = h("button", { type: "button", onclick: () => sendCommand("enable", `Enabled ${name}.`) }, "Enable");
  const disable = h("button", { type: "button", onclick: () => sendCommand("disable", `Disabled ${name}.`) }, "Disable");
  return {
    elements: [enable, disable, h("button", { type: "button", onclick: reset }, "Reset…"), h("button", { type: "button", class: "danger", onclick: remove }, "Delete…")],
    /** @param {Projection} p */
    show(p) {
      const isEnabled = p.status === "Running" || p.status.endsWith("(Enabled)");
      disable.hidden = !isEnabled;
      fill(enable, isEnabled ? "Retry" : "Enable");
      enable.hidden = word(p) === "completed" || (isEnabled && word(p) !== "faulted");
    },
  };
}

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export async function projectionView({ main, signal, args }) {
  const [name] = args;
  document.title = `${name} · Rill`;
  const mayChange = isIn("$admins") && !name.startsWith("$");
  const readQuery = () => /** @type {Promise<Query>} */ (json(`${path(name, "query")}?config=yes`, { signal }));
  const { query: source, emitEnabled = false, definition } = await readQuery();
  const bench = await workbench({ source, emits: emitEnabled, isFixed: !mayChange, signal });
  const state = h("dl", { class: "facts" }), fault = h("div"), computed = computedCard(name, signal), buttons = commands(name, refresh);
  const rights = rightsForm(name, refresh);
  let before = "", mode = "";

  async function refresh() {
    /** @type {Projection} */
    const projection = await json(path(name), { signal });
    await computed.refresh();
    if (JSON.stringify(projection) === before) return;
    before = JSON.stringify(projection);
    ({ mode } = projection);
    buttons.show(projection);
    rights.show(projection);
    fill(state, facts(projection));
    fill(fault, projection.stateReason === "" ? null : faultNote(projection.stateReason, bench.edited));
    // The line's number is that of the saved source.
    if (!bench.isChanged()) bench.edited.markLine(projection.stateReason);
  }

  /** @param {Event} event */
  async function save(event) {
    event.preventDefault();
    if (!(await bench.save("PUT", `${path(name, "query")}?`))) return;
    notify("Saved. The projection continues from its current position. Reset it to process all events again.");
    before = "";
    // What cannot be read now is asked for again soon.
    await readQuery().then((query) => computed.define(query.definition)).then(refresh).catch(() => {});
  }

  computed.define(definition);
  await refresh();
  fill(main, h("div", { class: "title" }, h("h1", null, h("span", { class: "dim" }, "Projection "), name), mayChange ? buttons.elements : null), fault,
    h("div", { class: "workbench" }, h("form", { class: "card", onsubmit: save }, h("h2", null, "Source"), bench.fields,
      h("div", { class: "actions" }, mayChange ? h("button", { class: "primary" }, "Save") : null, bench.trial)),
    h("div", null, bench.outcome, h("section", { class: "card" }, h("h2", null, "Overview"), state), computed.element,
      mayChange && mode !== "Transient" ? rights.element : null)),
    lastChange("Projections", { projection: name }, signal));
  poll(signal, refresh);
}
