// An event's data and metadata as they are stored, and a hex dump of those that are no text.

import { send, streamPath } from "../api.js";
import { fill, h } from "../dom.js";
import { bytes as size } from "../widgets/size.js";
import { viewer } from "../widgets/viewer.js";

const STEP = 4096;
const MAX_DUMPED = 65536;
const BASE64_STEP = 3 * 4096; // whole groups of three, so the pieces can be joined

/**
 * @typedef {{ metadata?: unknown, metadataBase64?: string }} WithMetadata
 * @typedef {WithMetadata & { position: number, link?: WithMetadata & { streamId: string, position: number } }} Line
 * @typedef {{ data: Uint8Array, metadata: Uint8Array, linkMetadata: Uint8Array, line: Line }} Stored
 */

/** A line has Base64 wherever a feed's text is not exact. @param {WithMetadata | undefined} line @param {string} [text] */
function metadataOf(line, text = "") {
  if (line?.metadataBase64 === undefined) return new TextEncoder().encode(text);
  return Uint8Array.from(atob(line.metadataBase64), (c) => c.charCodeAt(0));
}

/**
 * @param {string} stream @param {number | string} number
 * @param {import("./rows.js").Entry} entry the same event in a feed
 * @returns {Promise<Stored>}
 */
export async function stored(stream, number, entry) {
  const [data, line] = await Promise.all([
    entry.isRedacted ? [] : send(streamPath(stream, number), { headers: { Accept: "application/octet-stream" } }).then((response) => response.arrayBuffer()),
    send(streamPath(stream, number, "forward", 1), { headers: { Accept: "application/x-ndjson" } }).then((response) => response.json())]);
  return { data: new Uint8Array(data), metadata: metadataOf(line, entry.metaData), linkMetadata: metadataOf(line.link, entry.linkMetaData), line };
}

/** null: they are binary.  Protobuf is often valid UTF-8, so control characters count too. @param {Uint8Array} bytes */
export function textOf(bytes) {
  if (bytes.some((b) => b < 0x20 && b !== 0x09 && b !== 0x0a && b !== 0x0d)) return null;
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/** @param {Uint8Array} bytes */
export function base64(bytes) {
  let text = "";
  for (let at = 0; at < bytes.length; at += BASE64_STEP) text += btoa(String.fromCharCode(...bytes.subarray(at, at + BASE64_STEP)));
  return text;
}

/** @param {Uint8Array} bytes @param {number} width bytes in a line */
function* dumpLines(bytes, width) {
  for (let at = 0; at < bytes.length; at += width) {
    const own = [...bytes.subarray(at, at + width)];
    const hex = own.map((b) => b.toString(16).padStart(2, "0")).join(" ").padEnd(3 * width - 1);
    yield `${at.toString(16).padStart(4, "0")}  ${hex}  ${own.map((b) => (b >= 0x20 && b < 0x7f ? String.fromCharCode(b) : ".")).join("")}\n`;
  }
}

/** The first bytes at once, and more on request, up to a limit. @param {Uint8Array} bytes */
export function dump(bytes) {
  const pre = h("pre", { class: "dump", tabindex: "0" }), statusText = h("span", { class: "dim" });
  const more = h("button", { type: "button", onclick: () => {
    show(MAX_DUMPED);
    pre.focus();
  } }, "Show more");

  /** @param {number} max */
  function show(max) {
    fill(pre, [...dumpLines(bytes.subarray(0, max), matchMedia("(max-width: 640px)").matches ? 8 : 16)].join(""));
    more.hidden = bytes.length <= max || max === MAX_DUMPED;
    fill(statusText, bytes.length <= max ? `${size(bytes.length)}.` : `Showing the first ${size(max)} of ${size(bytes.length)}.`);
  }

  show(STEP);
  return h("div", { class: "viewer" }, pre, h("p", { class: "rest" }, statusText, more));
}

/** As text if they are text. @param {Uint8Array} bytes */
export function shown(bytes) {
  const text = textOf(bytes);
  if (text === "") return h("p", { class: "dim" }, "None.");
  return text === null ? dump(bytes) : viewer(text);
}
