import { append, newId } from "../api.js";
import { confirmed, field, fill, h, notify } from "../dom.js";
import { jsonError, showInputError } from "../widgets/input_error.js";
import { SETTINGS, dropsRules } from "./settings.js";
import { guard, release } from "../widgets/unsaved.js";

const EMPTY = "{\n  \n}";

/** @param {string} stream @param {string} data */
async function mayAppend(stream, data) {
  // A user may be allowed to write the settings, but not to read them.
  if (stream !== SETTINGS || !(await dropsRules(data).catch(() => false))) return true;
  return confirmed("Remove all tag rules?", "This event replaces the current settings, and it has no $tagRules.", "Remove the rules");
}

/** @param {{ main: Element, signal: AbortSignal, args: string[] }} view */
export function appendView({ main, signal, args }) {
  document.title = "Append · Rill";
  const stream = h("input", { name: "stream", required: true, value: args[0] ?? "", autocomplete: "off", spellcheck: "false" });
  const type = h("input", { name: "type", required: true, placeholder: "order-placed", autocomplete: "off", spellcheck: "false" });
  const id = h("input", { name: "id", required: true, value: newId(), spellcheck: "false", class: "mono" });
  const expected = h("input", { name: "expected", inputmode: "numeric", pattern: "-[124]|\\d+", placeholder: "any" });
  const data = h("textarea", { name: "data", rows: 10, class: "mono", spellcheck: "false", value: EMPTY });
  const metadata = h("textarea", { name: "metadata", rows: 4, class: "mono", spellcheck: "false" });
  const fault = h("p", { class: "fault", role: "alert" });
  const form = h("form", { class: "card", onsubmit: submit },
    h("h1", null, "Append an event"),
    h("div", { class: "columns pairs" }, field("Stream", stream), field("Event type", type),
      field("Event ID", id, "Appends are idempotent: sending the same ID again does not create a duplicate."),
      field("Expected version", expected, "The number of the stream's last event, or -1 if the stream must not exist yet. Leave it empty to skip the check.")),
    field("Data (JSON)", data), field("Metadata (JSON, optional)", metadata), fault,
    h("div", { class: "actions" }, h("button", { class: "primary" }, "Append")));
  fill(main, form);
  guard(signal, () => data.value !== EMPTY || metadata.value !== "");
  (args[0] ? type : stream).setAttribute("autofocus", "");

  async function submit(event) {
    event.preventDefault();
    fill(fault);
    for (const [name, control, needed] of [["Data", data, true], ["Metadata", metadata, false]]) {
      const mistake = needed || control.value.trim() !== "" ? jsonError(control.value) : "";
      if (mistake !== "") {
        showInputError(control, fault, `${name} is not valid JSON: ${mistake}`);
        return;
      }
    }
    try {
      if (!(await mayAppend(stream.value, data.value))) return;
      const answer = await append(stream.value, { type: type.value, id: id.value, data: data.value, metadata: metadata.value, expected: expected.value });
      const number = answer.headers.get("Location").split("/").pop();
      notify(`Appended ${number}@${stream.value}.`);
      release();
      location.hash = `#/streams/${encodeURIComponent(stream.value)}`;
    } catch (error) {
      fill(fault, error.message);
    }
  }
}
