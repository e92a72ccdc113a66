// Lines of a live feed, and the events that handlers get for them, in either dialect.
//
// Like projection_api.js this is a script in the source's realm.  Its value is what it offers projection_api.js.
(function () {
  "use strict";

  const { String, Symbol, decodeURIComponent } = globalThis;
  const { parse } = JSON;
  const { defineProperty } = Object;

  /* The text of a line. */

  /** Where the value that begins there ends. */
  function endOfValue(text, start) {
    let depth = 0;
    let isQuoted = false;
    for (let i = start; i < text.length; i++) {
      const c = text[i];
      if (isQuoted) {
        if (c === "\\") i++;
        else if (c === '"') isQuoted = false;
      } else if (c === '"') isQuoted = true;
      else if (depth === 0 && (c === "," || c === "}" || c === "]")) return i;
      else if (c === "{" || c === "[") depth++;
      else if (c === "}" || c === "]") depth--;
    }
    return text.length;
  }

  /** A member's text verbatim: the first of this name from an offset on, where only strings are in between, in
   * which quotes are escaped. */
  function rawMember(text, member, from = 0) {
    const start = text.indexOf(`,"${member}":`, from) + member.length + 4;
    return text.slice(start, endOfValue(text, start));
  }

  /** What follows the data in a line. */
  function behindData(line, told) {
    const member = told.dataBase64 === undefined ? "data" : "dataBase64";
    return line.slice(endOfValue(line, line.indexOf(`,"${member}":`) + member.length + 4));
  }

  const BASE64 = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  const PARTS = /[\x80-\xbf]|[\xc0-\xdf][\x80-\xbf]?|[\xe0-\xef][\x80-\xbf]{0,2}|[\xf0-\xff][\x80-\xbf]{0,3}/g;

  /** The text that bytes would be, with U+FFFD where they are none. */
  function toReadable(base64) {
    let bytes = "";
    for (let i = 0, bits = 0, n = 0; i < base64.length && base64[i] !== "="; i++) {
      bits = ((bits << 6) | BASE64.indexOf(base64[i])) & 0xffff;
      n += 6;
      if (n >= 8) bytes += String.fromCharCode((bits >> (n -= 8)) & 0xff);
    }
    return bytes.replace(PARTS, (part) => {
      try {
        return decodeURIComponent(part.replace(/./gs, (c) => `%${c.charCodeAt(0).toString(16)}`));
      } catch {
        return "\ufffd";
      }
    });
  }

  /** @returns {unknown} what a text says if it is JSON, else the fallback */
  function parseOr(text, fallback) {
    try {
      return text === "" ? fallback : parse(text);
    } catch {
      return fallback;
    }
  }

  /* What both dialects show.  A record is { line, told, entry }: a line, the same parsed, and the line of the index's
   * entry by which the event came, if that was read. */

  const isText = (told) => typeof told.data === "string" && told.isJson !== true;
  const hasJson = (told) => told.data !== undefined && !isText(told);
  const metadataOf = (told) => (typeof told.metadata === "string" ? null : told.metadata ?? null);

  function dataText({ line, told }) {
    if (isText(told)) return told.data;
    return told.data === undefined ? toReadable(told.dataBase64) : rawMember(line, "data");
  }

  function metadataText({ line, told }) {
    if (metadataOf(told) !== null) return rawMember(behindData(line, told), "metadata");
    return told.metadata ?? toReadable(told.metadataBase64 ?? "");
  }

  /** The metadata of the link by which an event came; empty: there is none. */
  function linkText({ line, told, entry }) {
    const value = (entry ? parse(entry).metadata : told.link?.metadata) ?? "";
    if (typeof value === "string") return value;
    if (entry) return rawMember(behindData(entry, {}), "metadata");
    const rest = behindData(line, told); // the metadata, and the link
    return rawMember(rest, "metadata", endOfValue(rest, rest.indexOf(":") + 1) + 1);
  }

  /** The stream that an event deletes; null: none.  Both numbers are what 2^63-1 is read as. */
  function deletedBy({ streamId, eventType, eventNumber, data }) {
    if (eventType === "$streamDeleted" && eventNumber === 2 ** 63) return streamId;
    if (eventType === "$metadata" && data?.$tb === 2 ** 63 && streamId.startsWith("$$")) return streamId.slice(2);
    return null;
  }

  // All events share their getters.  With getters of its own, each event would be a hash table to V8, and would stay in
  // memory until a full collection.
  const RECORD = Symbol("record");
  const getter = (read) => ({ __proto__: null, enumerable: true, configurable: true, get() { return read(this[RECORD]); } });

  /* Event Store 4. */

  const BODY_RAW = getter(dataText);
  const METADATA_RAW = getter(metadataText);

  function forEventStore4(record, partition) {
    const { told } = record;
    const isJson = hasJson(told);
    const data = isJson ? told.data : null;
    const link = linkText(record);
    const event = { [RECORD]: record, isJson, data, body: data };
    defineProperty(event, "bodyRaw", BODY_RAW);
    event.eventType = told.eventType;
    event.streamId = told.streamId;
    event.sequenceNumber = String(told.eventNumber);
    event.eventId = told.eventId;
    event.created = told.updated;
    event.metadata = metadataOf(told);
    defineProperty(event, "metadataRaw", METADATA_RAW);
    event.linkMetadata = parseOr(link, {});
    event.linkMetadataRaw = link;
    event.streamMetadata = {};
    event.partition = partition;
    event.position = told.link?.position ?? told.position;
    return event;
  }

  /** What $deleted gets in that dialect. */
  function deletion({ told }, streamId) {
    return {
      isJson: false, data: null, body: null, bodyRaw: "",
      eventType: "$deleted", streamId, sequenceNumber: "9223372036854775807",
      eventId: told.eventId, created: told.updated,
      metadata: null, metadataRaw: "", linkMetadata: {}, linkMetadataRaw: "", streamMetadata: {},
      partition: streamId,
      position: told.position, isSoftDeleted: told.eventType === "$metadata",
    };
  }

  /* KurrentDB: what is empty is null, and the content type says whether the data is JSON. */

  const BODY_OR_NULL = getter((record) => dataText(record) || null);
  const METADATA_OR_NULL = getter((record) => metadataText(record) || null);

  /** Whether its content type is JSON, and its data is not. */
  const isBroken = (told) => told.sentAsJson === true;

  /** A time with all seven digits of its fraction. */
  function padTime(time) {
    return `${time.slice(0, 19)}.${time.slice(20, -1).padEnd(7, "0")}Z`;
  }

  /** notJson: the data of an event that is not JSON; if undefined, it has no such member. */
  function forKurrentDB(record, partition, category, notJson) {
    const { told } = record;
    const link = linkText(record);
    const event = { [RECORD]: record, partition, created: padTime(told.link?.updated ?? told.updated) };
    defineProperty(event, "bodyRaw", BODY_OR_NULL);
    defineProperty(event, "metadataRaw", METADATA_OR_NULL);
    event.streamId = told.streamId;
    event.eventId = told.eventId;
    event.eventType = told.eventType;
    event.linkMetadataRaw = link || null;
    event.isJson = told.sentAsJson ?? hasJson(told);
    event.category = category;
    event.sequenceNumber = told.eventNumber;
    if (event.isJson || notJson !== undefined) event.data = event.body = event.isJson ? told.data : notJson;
    event.metadata = typeof told.metadata === "string" ? parseOr(told.metadata, null) : told.metadata ?? null;
    event.linkMetadata = parseOr(link, null);
    return event;
  }

  return { deletedBy, deletion, forEventStore4, forKurrentDB, isBroken };
})();
