// One event: what it is, its data and metadata, pretty and raw.

import { address } from "./address.js";
import { ATOM, feed, send, streamPath } from "./api.js";
import { copyButton, eventLink, fill, h, streamLink, when } from "./dom.js";
import { eraseButton } from "./erase.js";
import { isJson } from "./json.js";
import { correlated, idsOf, relatedCard } from "./related.js";
import { numberOf, streamOf } from "./rows.js";
import { tagging } from "./tags.js";
import { BLOCK, viewer } from "./viewer.js";

function fact(name, ...value) {
  return [h("dt", null, name), h("dd", null, ...value)];
}

// Pretty, and raw at the press of a button.
function part(title, text) {
  if (text === undefined || text === "") return h("section", { class: "card" }, h("h2", null, title), h("p", { class: "empty" }, "None."));
  const box = h("div", null, viewer(text));
  const button = h("button", { type: "button", class: "plain", "aria-pressed": "false", onclick: toggle }, "Raw");
  function toggle() {
    const raw = button.getAttribute("aria-pressed") !== "true";
    button.setAttribute("aria-pressed", String(raw));
    fill(box, viewer(text, { isRaw: raw, isWhole: box.querySelector(".whole") !== null }));
  }
  return h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, title),
    isJson(text) ? button : null, copyButton(text)), box);
}

function erasedCard() {
  return h("section", { class: "card" }, h("h2", null, "Data"), h("p", { class: "empty" }, "The data and metadata of this event were erased."));
}

// As it is stored; bytes that are no text are only counted.
async function data(stream, number) {
  const bytes = await (await send(streamPath(stream, number), { headers: { Accept: "application/octet-stream" } })).arrayBuffer();
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return `${bytes.byteLength.toLocaleString()} bytes of binary data`;
  }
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
  const isLink = entry.positionStreamId !== undefined && entry.positionStreamId !== entry.streamId;
  const ids = idsOf(entry.metaData);
  // Whoever may not read them sees the event without.
  const related = ids.correlation === "" ? [] : await correlated(ids.correlation, signal).catch(() => []);
  const text = entry.isRedacted ? "" : await data(stream, number), isLong = text.length > BLOCK || entry.metaData?.length > BLOCK;
  const parts = [entry.isRedacted ? erasedCard() : [part("Data", text), part("Metadata", entry.metaData)], isLink ? part("Link metadata", entry.linkMetaData) : null];
  const tags = entry.eventType === undefined || entry.isRedacted ? null
    : await tagging({ stream: streamOf(entry), number: numberOf(entry), type: entry.eventType, data: text, metadata: entry.metaData }, signal);
  const facts = h("section", { class: "card" }, h("dl", { class: "facts" },
    fact("Event ID", h("code", null, entry.eventId ?? "—")),
    fact("Written", when(entry.updated), " ", h("small", { class: "dim exact" }, entry.updated)),
    tags && fact("Tags", tags.links),
    isLink ? fact("Links to", eventLink(entry.streamId, entry.eventNumber)) : null,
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
