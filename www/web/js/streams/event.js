// One event: what it is, its data and metadata, to read, copy or save.

import { address } from "../address.js";
import { ATOM, feed, send, streamPath } from "../api.js";
import { base64, dump, shown, stored, textOf } from "./bytes.js";
import { copyButton, eventLink, fill, h, streamLink } from "../dom.js";
import { save } from "./download.js";
import { eraseButton } from "./erase.js";
import { isJson } from "../widgets/json.js";
import { correlated, idsOf, relatedCard } from "./related.js";
import { numberOf, streamOf } from "./rows.js";
import { tagging } from "./tags.js";
import { when } from "../widgets/time.js";
import { BLOCK, viewer } from "../widgets/viewer.js";

/** @param {string} name @param {...any} value */
function fact(name, ...value) {
  return [h("dt", null, name), h("dd", null, ...value)];
}

/**
 * JSON is indented, other text is shown as it is, and the rest as a hex dump.
 * @param {string} title @param {Uint8Array} bytes @param {string} event what its file's name begins with
 */
function part(title, bytes, event) {
  if (bytes.length === 0) return h("section", { class: "card" }, h("h2", null, title), h("p", { class: "empty" }, "None."));
  const text = textOf(bytes), hasJson = text !== null && isJson(text), box = h("div", null, shown(bytes));
  const ending = `-${title.toLowerCase().replace(" ", "-")}.${text === null ? "bin" : hasJson ? "json" : "txt"}`;
  const button = h("button", { type: "button", class: "plain", "aria-pressed": "false", onclick: toggle }, hasJson ? "Raw" : "Hex");
  function toggle() {
    const isRaw = button.getAttribute("aria-pressed") !== "true";
    button.setAttribute("aria-pressed", String(isRaw));
    fill(box, isRaw && !hasJson ? dump(bytes) : viewer(text ?? "", { isRaw, isWhole: box.querySelector(".whole") !== null }));
  }
  return h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, title),
    text === null ? copyButton(() => base64(bytes), "Copy as Base64") : [button, copyButton(text)],
    h("button", { type: "button", class: "plain", onclick: () => save(new Blob([bytes]), event, ending) }, "Save")), box);
}

/** It leads to $all from there on backward. @param {number} position @param {boolean} isSystem whether $all hides it unless asked */
function positionOf(position, isSystem) {
  return [h("a", { href: address(["streams", "$all", position + 1, "backward", 50], { system: isSystem ? "yes" : "" }), title: "Show it in $all" }, String(position)),
    " ", h("small", { class: "dim exact" }, `in gRPC C:${position + 1}/P:${position + 1}`)];
}

function erasedCard() {
  return h("section", { class: "card" }, h("h2", null, "Data"), h("p", { class: "empty" }, "The data and metadata of this event were erased."));
}

// An id stands for the event if that is among those that are known.
function cause(id, events) {
  const found = events.find((e) => e.eventId === id);
  return found ? [found.eventType, " ", eventLink(streamOf(found), numberOf(found))] : h("code", null, id);
}

export async function eventView({ main, signal, args }) {
  const [stream, number] = args;
  const n = Number(number);
  document.title = `${number}@${stream} · Rill`;
  const page = await feed(streamPath(stream, number, "forward", 2), { signal });
  const placeOf = (e) => e.positionEventNumber ?? numberOf(e);
  const entry = page.entries.find((e) => placeOf(e) === n);
  if (entry === undefined) {
    await send(streamPath(stream, number), { headers: { Accept: ATOM } });
    throw new Error("There is no such event.");
  }
  const { data, metadata, linkMetadata, line } = await stored(stream, number, entry);
  const isLink = line.link !== undefined || entry.positionStreamId !== entry.streamId;
  const ids = idsOf(entry.metaData);
  // Whoever may not read them sees the event without.
  const related = ids.correlation === "" ? [] : await correlated(ids.correlation, signal).catch(() => []);
  const text = textOf(data) ?? "", isLong = data.length > BLOCK || metadata.length > BLOCK, file = `${streamOf(entry).slice(0, 80)}-${numberOf(entry)}`;
  const parts = [entry.isRedacted ? erasedCard() : [part("Data", data, file), part("Metadata", metadata, file)], isLink ? part("Link metadata", linkMetadata, file) : null];
  const tags = entry.eventType === undefined || entry.isRedacted ? null
    : await tagging({ stream: streamOf(entry), number: numberOf(entry), type: entry.eventType, data: text, metadata: entry.metaData }, signal);
  const facts = h("section", { class: "card" }, h("dl", { class: "facts" },
    fact("Event ID", h("code", null, entry.eventId ?? "—")),
    fact("Written", when(entry.updated), " ", h("small", { class: "dim exact" }, entry.updated)),
    fact("Position", positionOf(line.position, streamOf(entry).startsWith("$"))),
    entry.hasErasedFields ? fact("Erased", "Some of its fields") : null,
    tags && fact("Tags", tags.links),
    isLink ? fact("Links to", eventLink(entry.streamId, entry.eventNumber)) : null,
    line.link && fact("Link's position", positionOf(line.link.position, true)),
    ids.cause === "" ? null : fact("Caused by", cause(ids.cause, related)),
    ids.correlation === "" ? null : fact("Correlation ID", streamLink(`$bc-${ids.correlation}`, ids.correlation))));
  const others = related.length > 1 ? relatedCard(related, ids.correlation, entry.eventId) : null;
  fill(main, h("div", { class: "title" },
    h("h1", null, entry.eventType ?? entry.summary, " ", h("span", { class: "dim of" }, `event ${number} in `, streamLink(stream))),
    entry.eventType === undefined || entry.isRedacted ? null : eraseButton({ stream: streamOf(entry), number: numberOf(entry) }),
    n > 0 ? h("a", { class: "button", href: address(["streams", stream, n - 1]) }, "‹ Previous") : null,
    page.entries.some((e) => placeOf(e) > n) ? h("a", { class: "button", href: address(["streams", stream, n + 1]) }, "Next ›") : null),
  // Long data needs the full width, and would push the facts out of sight.
  isLong ? [facts, parts, others, tags?.card] : h("div", { class: "event" }, h("div", null, parts), h("div", null, facts, others, tags?.card)));
}
