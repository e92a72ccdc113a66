// What runs beside the user's source, in its realm: the functions that it calls,
// and what calls its handlers.
//
// This is a script whose value is one function, text in and text out.  Nothing
// else goes over the border, in neither direction, so the source never sees an
// object of the program around it.  It may change whatever is built in, as old
// sources do; so what is needed here is taken before it runs.
(function () {
  "use strict";

  // Each look at a global name is dear in such a realm.
  const { Array, Error, Map, Number, Object, Set, String, decodeURIComponent } = globalThis;
  const { parse, stringify } = JSON;
  const { now } = Date;
  const { defineProperty } = Object;

  // One answer ends early rather than grow beyond these.
  const MOST_MS = 200;
  const MOST_EVENTS = 19000; // to be written, of the 20000 that the node takes
  const MOST_CHARACTERS = 3 << 20;
  // States that are remembered, in characters; beyond it all are asked for again.
  const MOST_REMEMBERED = 64 << 20;
  const ENTRY = 40; // what a partition counts beside its name and state
  const MOST_LOGGED = 100;
  const MOST_NAME = 950; // bytes of a partition's

  const OPTIONS = ["resultStreamName", "$includeLinks", "includeLinks", "processingLag", "reorderEvents", "biState",
    "disableParallelism"];
  const SPECIAL = ["$any", "$init", "$initShared", "$created", "$deleted"]; // handlers that are not called for a type
  const OWN = /^\$project(ion|ed)-/; // the streams that definitions and states lie in

  const sources = { allStreams: false, streams: [], categories: [], options: {} };
  let hasSource = false;
  let handlers = null; // without any, the last event is the state
  let partitionOf = null;
  let isByStream = false;
  let hasOutput = false;
  const transforms = []; // of the state, to a result
  let outputs = [null, null]; // streams of results, the second with {0}

  let ownName = ""; // the projection's
  let emits = false;
  let ends = false; // results are asked for in the end
  /** @type {Map<string, string | null>} partitions' states as JSON; null: there is none */
  let states = new Map();
  let remembered = 0; // characters in it
  let results = new Map(); // what transforms made of them, as JSON
  let deleted = new Set(); // partitions of these whose stream is deleted
  let knowsAll = false; // what is not in it, is not there
  let shared = null; // state of all partitions, as JSON

  /** What has come of events and has not been told: touched has partitions' states and results, fresh those of them
   * that are not stored yet. */
  const nothing = () => ({ writes: [], results: [], logs: [], characters: 0, touched: new Map(), fresh: new Set() });
  let out = nothing();
  let isSharedStored = false;
  let current = null; // the event in hand
  let working = ""; // which function of the source is at work

  /* What the source calls. */

  function begin(fill) {
    if (hasSource) throw new Error("a projection can have only one source, such as fromAll() or fromStream()");
    hasSource = true;
    fill(sources);
    return chain;
  }

  function names(given, what) {
    const all = [];
    for (const one of given) all.push(...(Array.isArray(one) ? one : [one]));
    if (all.length === 0 || all.some((name) => typeof name !== "string" || name === ""))
      throw new Error(`${what}() expects one or more names, as non-empty strings`);
    return all;
  }

  function refuse(name) {
    return () => {
      throw new Error(`${name}() is not supported`);
    };
  }

  const chain = Object.freeze({
    foreachStream() {
      isByStream = true;
      partitionOf = (event) => event.partition;
      return chain;
    },
    partitionBy(choose) {
      wantFunction(choose, "partitionBy");
      partitionOf = choose;
      return chain;
    },
    when(given) {
      if (given === null || typeof given !== "object") throw new Error("when() expects an object of handler functions");
      for (const name of Object.keys(given)) wantFunction(given[name], `when({${name}: ...})`);
      handlers = Object.assign(Object.create(null), given);
      return chain;
    },
    outputState() {
      hasOutput = true;
      return chain;
    },
    transformBy(change) {
      wantFunction(change, "transformBy");
      return transform(change);
    },
    filterBy(takes) {
      wantFunction(takes, "filterBy");
      return transform((state) => (takes(state) ? state : null));
    },
    outputTo(stream, pattern) {
      hasOutput = true;
      outputs = [stream, pattern ?? null];
      return chain;
    },
  });

  function transform(change) {
    hasOutput = true;
    transforms.push(change);
    return chain;
  }

  function wantFunction(value, where) {
    if (typeof value !== "function") throw new Error(`${where} expects a function`);
  }

  /** Streams and types are often called by a number of an event's data. */
  function nameFrom(value) {
    return typeof value === "number" ? String(value) : value ?? null;
  }

  function write(stream, event) {
    if (!emits) throw new Error("'emit' is not allowed by the projection/configuration/mode");
    if (current === null) throw new Error("events can only be written from inside a handler");
    // Names often come from events, which anybody may have written: who writes judges them.
    const text = stringify({ stream: nameFrom(stream), ...event, metadata: { ...event.metadata, ...causes() } });
    out.writes.push(text);
    out.characters += text.length;
  }

  /** Where a written event comes from. */
  function causes() {
    const correlation = current.metadata?.$correlationId;
    return { $causedBy: current.eventId, ...(correlation === undefined ? {} : { $correlationId: correlation }) };
  }

  function withoutSystem(metadata) {
    const kept = Object.entries(metadata ?? {}).filter(([name]) => !name.startsWith("$"));
    return Object.fromEntries(kept);
  }

  const functions = {
    fromAll: () => begin((s) => (s.allStreams = true)),
    fromStream: (name) => begin((s) => (s.streams = names([name], "fromStream"))),
    fromStreams: (...given) => begin((s) => (s.streams = names(given, "fromStreams"))),
    fromCategory: (name) => begin((s) => (s.categories = names([name], "fromCategory"))),
    fromCategories: (...given) => begin((s) => (s.categories = names(given, "fromCategories"))),
    fromStreamsMatching: refuse("fromStreamsMatching"),
    fromStreamCatalog: refuse("fromStreamCatalog"),
    options(given) {
      for (const name of Object.keys(given))
        if (!OPTIONS.includes(name)) throw new Error(`unknown option ${name}; valid options are ${OPTIONS.join(", ")}`);
      Object.assign(sources.options, given);
    },
    emit(stream, type, data, metadata) {
      write(stream, { type: nameFrom(type), data: data === undefined ? null : data, metadata });
    },
    linkTo(stream, event, metadata) {
      write(stream, { type: "$>", data: `${event.sequenceNumber}@${event.streamId}`, isBytes: true, metadata });
    },
    copyTo(stream, event, metadata) {
      write(stream, {
        type: event.eventType, data: event.isJson ? layOut(event.bodyRaw) : event.bodyRaw, isBytes: true,
        ...(event.isJson ? {} : { copy: { streamId: event.streamId, number: Number(event.sequenceNumber) } }),
        metadata: { ...withoutSystem(event.metadata), ...metadata },
      });
    },
    linkStreamTo(stream, name, metadata) {
      write(stream, { type: "$@", data: String(name), isBytes: true, metadata });
    },
    log(text) {
      if (out.logs.length < MOST_LOGGED) out.logs.push(String(text).slice(0, 1000));
    },
  };

  /* Events. */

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

  /** JSON laid out as the reference does it, with strings and numbers as they are. */
  function layOut(text) {
    let out = "";
    let margin = "\n";
    for (const part of text.match(/"(?:[^"\\]|\\.)*"|[[{]\s*[\]}]|[[\]{},:]|[^\s"[\]{},:]+/g) ?? []) {
      if (part === "{" || part === "[") out += part + (margin += "  ");
      else if (part === "}" || part === "]") out += (margin = margin.slice(0, -2)) + part;
      else if (part === ",") out += part + margin;
      else if (part === ":") out += ": ";
      else out += /^[[{]/.test(part) ? part[0] + part.at(-1) : part;
    }
    return out;
  }

  /** A member's text as it stands there: the first of this name from a place on, where only strings are in between, in
   * which quotes are escaped. */
  function rawMember(text, member, from = 0) {
    const start = text.indexOf(`,"${member}":`, from) + member.length + 4;
    return text.slice(start, endOfValue(text, start));
  }

  /** What stands behind the data in a line. */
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

  /** The stream that an event deletes; null: none.  Both numbers are what 2^63-1 is read as. */
  function deletedBy({ streamId, eventType, eventNumber, data }) {
    if (eventType === "$streamDeleted" && eventNumber === 2 ** 63) return streamId;
    if (eventType === "$metadata" && data?.$tb === 2 ** 63 && streamId.startsWith("$$")) return streamId.slice(2);
    return null;
  }

  /** What a handler sees of a deletion. */
  function makeDeletion(told, streamId) {
    return {
      isJson: false, data: null, body: null, bodyRaw: "",
      eventType: "$deleted", streamId, sequenceNumber: "9223372036854775807",
      eventId: told.eventId, created: told.updated,
      metadata: null, metadataRaw: "", linkMetadata: {}, linkMetadataRaw: "", streamMetadata: {},
      partition: streamId,
      position: told.position, isSoftDeleted: told.eventType === "$metadata",
    };
  }

  /** What a handler sees of a link's metadata. */
  function describeLink(value, raw) {
    if (value === null || value === undefined || value === "") return { linkMetadata: {}, linkMetadataRaw: "" };
    if (typeof value !== "string") return { linkMetadata: value, linkMetadataRaw: raw() };
    try {
      return { linkMetadata: parse(value), linkMetadataRaw: value };
    } catch {
      return { linkMetadata: {}, linkMetadataRaw: value };
    }
  }

  /** The link by which an event came: an index's entry, if that was read, else the link event that its line tells of. */
  function linkOf(line, told, entry) {
    if (entry) return describeLink(parse(entry).metadata, () => rawMember(behindData(entry, {}), "metadata"));
    return describeLink(told.link?.metadata, () => {
      const rest = behindData(line, told); // the metadata, and the link
      return rawMember(rest, "metadata", endOfValue(rest, rest.indexOf(":") + 1) + 1);
    });
  }

  /** The stream in whose state an event counts.  In a category that is the one in which a link lies, whatever the link
   * says: who may write to one stream of it does not change the states of others. */
  function streamOf({ streamId, link }) {
    if (link && readsCategoryOf(link.streamId)) return link.streamId;
    if (typeof link?.metadata?.$o === "string") return link.metadata.$o;
    return streamId.startsWith("$$") ? streamId.slice(2) : streamId;
  }

  function readsCategoryOf(stream) {
    const category = stream.slice(0, Math.max(0, stream.indexOf("-")));
    return sources.categories.includes(category) || sources.streams.includes(`$ce-${category}`);
  }

  const isText = (told) => typeof told.data === "string" && told.isJson !== true;
  const metadataOf = (told) => (typeof told.metadata === "string" ? null : told.metadata ?? null);

  // All events share these getters.  With getters of its own, each event would be a hash table to V8, and would stay in
  // memory until a full collection.
  const ORIGIN = Symbol("origin");
  const getter = (get) => ({ __proto__: null, get, enumerable: true, configurable: true });
  const BODY_RAW = getter(function () {
    const { line, told } = this[ORIGIN];
    if (isText(told)) return told.data;
    return told.data === undefined ? toReadable(told.dataBase64) : rawMember(line, "data");
  });
  const METADATA_RAW = getter(function () {
    const { line, told } = this[ORIGIN];
    if (metadataOf(told) !== null) return rawMember(behindData(line, told), "metadata");
    return told.metadata ?? toReadable(told.metadataBase64 ?? "");
  });

  /** An event as handlers see it, from a line of a live feed, and that of the index's entry by which it came; null: it
   * came by a link that this projection wrote, which would never end. */
  function makeEvent(line, entry) {
    const told = parse(line);
    const gone = handlers?.$deleted ? deletedBy(told) : null;
    if (gone !== null) return makeDeletion(told, gone);
    if (told.link?.metadata?.$projection === ownName && ownName !== "") return null;
    if (told.eventType === "$>" && !told.link) return null; // it leads nowhere
    const isJson = told.data !== undefined && !isText(told);
    const data = isJson ? told.data : null;
    const { linkMetadata, linkMetadataRaw } = linkOf(line, told, entry);
    const event = { [ORIGIN]: { line, told }, isJson, data, body: data };
    defineProperty(event, "bodyRaw", BODY_RAW);
    event.eventType = told.eventType;
    event.streamId = told.streamId;
    event.sequenceNumber = String(told.eventNumber);
    event.eventId = told.eventId;
    event.created = told.updated;
    event.metadata = metadataOf(told);
    defineProperty(event, "metadataRaw", METADATA_RAW);
    event.linkMetadata = linkMetadata;
    event.linkMetadataRaw = linkMetadataRaw;
    event.streamMetadata = {};
    event.partition = isByStream ? streamOf(told) : "";
    event.position = told.link?.position ?? told.position;
    return event;
  }

  /* States. */

  /** A state that is null is none. */
  function remember(partition, given, result) {
    const text = given === "null" ? null : given;
    const before = states.get(partition);
    remembered += (text?.length ?? 0) - (before?.length ?? 0) + (before === undefined ? partition.length + ENTRY : 0);
    states.set(partition, text);
    if (!hasOutput || ends || transforms.length === 0) return;
    remembered += (result?.length ?? 0) - (results.get(partition)?.length ?? 0);
    results.set(partition, result ?? null);
  }

  /** Only when all has been told, for what is forgotten is asked for again. */
  function forgetSome() {
    if (!remembersTooMuch()) return;
    states = new Map();
    results = new Map();
    deleted = new Set();
    remembered = 0;
    knowsAll = false;
  }

  function remembersTooMuch() {
    return remembered > MOST_REMEMBERED && !ends;
  }

  function toText(value, what) {
    if (value !== null && typeof value === "object" && typeof value.then === "function")
      throw new Error("handlers cannot be asynchronous");
    const text = stringify(value === undefined ? null : value);
    if (text === undefined) throw new Error(`${what} cannot be converted to JSON`);
    if (text.length > MOST_CHARACTERS) throw new Error(`${what} has more than ${MOST_CHARACTERS} characters`);
    return text;
  }

  function call(name, ...given) {
    working = name;
    return handlers[name](...given);
  }

  function initial(name) {
    return handlers?.[name] ? call(name) : {};
  }

  /**
   * Whether a stream that is deleted was there for this projection: it has a state, if handlers make one, and has not
   * been deleted before.
   */
  function wasThere({ partition }) {
    return !deleted.has(partition) && ((states.get(partition) ?? null) !== null || !takesEvents());
  }

  /** The handlers of an event, $any first. */
  function handlersFor(event) {
    if (event.isSoftDeleted !== undefined) return wasThere(event) ? ["$deleted"] : [];
    const type = event.eventType;
    const found = [];
    if (handlers.$any) found.push("$any");
    if (handlers[type] && !SPECIAL.includes(type)) found.push(type);
    return found;
  }

  /** What handlers make of a state: the new one, and the one that all share, as JSON. */
  function fold(event, wanted) {
    const old = states.get(event.partition) ?? null;
    const isPair = sources.options.biState === true;
    let state = old === null ? initial("$init") : parse(old);
    if (isPair) state = [state, shared === null ? initial("$initShared") : parse(shared)];
    const isCreated = old === null && partitionOf && handlers.$created && event.isSoftDeleted === undefined;
    const names = isCreated ? ["$created", ...wanted] : wanted;
    for (const name of names) {
      const next = call(name, state, event);
      if (next !== undefined) state = next;
    }
    if (!isPair) return [toText(state, "the state"), null];
    if (!Array.isArray(state)) throw new Error("with biState, a handler must return [own, shared]");
    return [toText(state[0], "the state"), toText(state[1], "the shared state")];
  }

  /** @returns {string | null} the result as JSON; null: there is none */
  function resultOf(text) {
    let value = parse(text);
    for (const change of transforms) {
      working = "transformBy";
      value = change(value);
      if (value === null || value === undefined) return null;
    }
    return toText(value, "the result");
  }

  /** @returns {string | null} what has been written of a partition already */
  function resultBefore({ partition }) {
    return (transforms.length > 0 ? results : states).get(partition) ?? null;
  }

  function addResult(event, text) {
    if (text === "null") return;
    const whole = `{"partition":${stringify(event.partition)},"data":${text},"metadata":${stringify(causes())}}`;
    out.results.push(whole);
    out.characters += whole.length;
  }

  /** A stream that was deleted is there again: that is written with its state, whether or not a handler changes it. */
  function revive({ partition }) {
    deleted.delete(partition);
    const state = states.get(partition) ?? null;
    touch(partition, state, transforms.length > 0 ? state && resultOf(state) : undefined);
  }

  /** Have a state written.  Call it before the new one is remembered. */
  function touch(partition, state, result) {
    const before = out.touched.get(partition);
    if (before === undefined && (states.get(partition) ?? null) === null) out.fresh.add(partition);
    out.characters += (state?.length ?? 0) - (before === undefined ? -partition.length : before[0]?.length ?? 0);
    out.touched.set(partition, [state, result]);
  }

  /** Handle one event. */
  function apply(event) {
    const isDeletion = event.isSoftDeleted !== undefined;
    if (!isDeletion && deleted.has(event.partition)) revive(event);
    const wanted = handlers === null ? [] : handlersFor(event);
    if (handlers !== null && wanted.length === 0) return;
    const [state, all] = handlers === null ? [toText(event.data, "the data"), null] : fold(event, wanted);
    const result = transforms.length > 0 ? resultOf(state) : undefined;
    const before = resultBefore(event);
    if (all !== null) shared = all;
    touch(event.partition, state, result);
    remember(event.partition, state, result);
    if (isDeletion) deleted.add(event.partition);
    const told = (result === undefined ? state : result) ?? "null";
    if (hasOutput && !ends && told !== before) addResult(event, told);
  }

  /* What the program around asks. */

  /** The line of the source that an error comes from, if it tells. */
  function lineOf(error) {
    const found = /projection\.js:(\d+)/.exec(String(error?.stack ?? ""));
    return found ? Number(found[1]) : null;
  }

  function nameOf(line) {
    const { eventNumber, streamId } = parse(line);
    return `${eventNumber}@${streamId}`;
  }

  function describe(error) {
    let message = "an error that cannot be converted to text";
    let line = null;
    try {
      message = String(error).slice(0, 2000);
      line = lineOf(error);
    } catch {
      // It says nothing of itself.
    }
    return { message, line, handler: working };
  }

  /** Which types come: all, if somebody wants any. */
  function wantedTypes() {
    if (handlers === null || handlers.$any) return [];
    return Object.keys(handlers).filter((name) => !SPECIAL.includes(name));
  }

  function takesEvents() {
    return handlers === null || handlers.$any !== undefined || wantedTypes().length > 0;
  }

  function define() {
    if (!hasSource) throw new Error("the projection reads no events: start with fromAll(), fromStream() or another source");
    const { biState, resultStreamName } = sources.options;
    if (biState === true && !partitionOf) throw new Error("biState needs foreachStream() or partitionBy()");
    if (resultStreamName !== undefined && typeof resultStreamName !== "string")
      throw new Error("resultStreamName must be a stream name");
    for (const name of [resultStreamName, ...outputs])
      if (name && (typeof name !== "string" || OWN.test(name))) throw new Error(`results cannot be written to ${stringify(name)}`);
    if (handlers?.$deleted && !isByStream) throw new Error("$deleted needs foreachStream()");
    const events = wantedTypes();
    return {
      ...(sources.allStreams ? { allStreams: true } : {}),
      categories: sources.categories, streams: sources.streams,
      ...(events.length === 0 ? { allEvents: true } : {}), events,
      ...(isByStream ? { byStreams: true } : partitionOf ? { byCustomPartitions: true } : {}),
      options: {
        ...sources.options,
        ...(handlers ? { definesFold: true } : {}),
        ...(handlers?.$deleted ? { handlesDeletedNotifications: true } : {}),
        ...(transforms.length > 0 ? { definesStateTransform: true } : {}),
        ...(hasOutput ? { producesResults: true } : {}),
        ...(outputs[0] ? { resultStreamName: String(outputs[0]) } : {}),
        ...(outputs[1] ? { partitionResultStreamNamePattern: String(outputs[1]) } : {}),
      },
    };
  }

  /** The lines in hand; events: those that had to be looked at before their turn. */
  let pending = { lines: [], links: [], after: -1, mayKeep: false, events: [] };

  /** Whether a state cannot be stored under that name. */
  function isTooLong(partition) {
    if (3 * partition.length <= MOST_NAME) return false;
    let bytes = 0;
    for (const c of partition) bytes += c < "\x80" ? 1 : c < "\u0800" ? 2 : c.length + 2;
    return bytes > MOST_NAME;
  }

  /** The event of a line, with its partition; null: it does not count. */
  function makePending(i) {
    const event = makeEvent(pending.lines[i], pending.links[i]);
    if (event === null || event.position <= pending.after) return null;
    if (!partitionOf) return event;
    working = "partitionBy";
    const chosen = partitionOf(event);
    event.partition = chosen === null || chosen === undefined ? "" : String(chosen);
    if (isTooLong(event.partition)) {
      functions.log(`event ${nameOf(pending.lines[i])} was skipped: its partition name is too long`);
      return null;
    }
    return event.partition === "" ? null : event;
  }

  /** Partitions of these events whose state has to be asked for.  A fault is told when it is the event's turn. */
  function missing() {
    if (knowsAll) return [];
    const found = new Set();
    if (sources.options.biState && shared === null && !states.has("")) found.add("");
    try {
      while (pending.events.length < pending.lines.length) {
        const event = makePending(pending.events.length);
        pending.events.push(event);
        if (event !== null && !states.has(event.partition)) found.add(event.partition);
      }
    } catch {
      // The events before it come first.
    }
    return [...found];
  }

  /** An event to a new stream takes two more: the stream's metadata, and a note of its name or a link. */
  function isFull() {
    const events = out.touched.size + out.fresh.size + 3 * (out.writes.length + out.results.length);
    return events > MOST_EVENTS || out.characters > MOST_CHARACTERS;
  }

  function work() {
    const started = now();
    let fault = null;
    let handled = 0;
    while (handled < pending.lines.length && (handled === 0 || !(isFull() || now() - started > MOST_MS))) {
      const before = [out.writes.length, out.results.length];
      try {
        const event = pending.events[handled] === undefined ? makePending(handled) : pending.events[handled];
        current = event;
        if (event !== null) apply(event);
      } catch (error) {
        fault = { ...describe(error), event: nameOf(pending.lines[handled]) };
        [out.writes.length, out.results.length] = before;
        break;
      } finally {
        current = null;
      }
      handled++;
    }
    if (pending.mayKeep && fault === null && !isFull() && !remembersTooMuch()) return stringify({ handled, isKept: true });
    return print(handled, fault);
  }

  /** Tell all that has come of events since it was told. */
  function print(handled, fault) {
    const { touched, fresh, logs, writes, results } = out;
    const parts = [];
    for (const [partition, [state, result]] of touched)
      parts.push(`[${stringify(partition)},${state}${result === undefined ? "" : `,${result}`}]`);
    if (sources.options.biState && shared !== null) {
      parts.push(`["",${shared}]`);
      if (!isSharedStored) fresh.add("");
      isSharedStored = true;
    }
    const gone = [...touched.keys()].filter((partition) => deleted.has(partition));
    out = nothing();
    return `{"handled":${handled},"fault":${stringify(fault)},"logs":${stringify(logs)},"states":[${parts.join(",")}],` +
      `"fresh":${stringify([...fresh])},"deleted":${stringify(gone)},"writes":[${writes.join(",")}],"results":[${results.join(",")}]}`;
  }

  function goOn() {
    const need = missing();
    return need.length > 0 ? stringify({ need }) : work();
  }

  const commands = {
    prepare(question) {
      ownName = question.name ?? "";
      emits = question.emits;
      ends = question.ends;
      knowsAll = question.isNew;
      return "{}";
    },
    define: () => stringify({ definition: define(), logs: out.logs }),
    handle(question, lines) {
      if (out.touched.size === 0) forgetSome();
      pending = { lines, links: question.links, after: question.after, mayKeep: question.mayKeep, events: [] };
      return goOn();
    },
    // The states that were asked for, with null for those that are not there.
    states(question) {
      for (const [partition, state, isDeleted, result] of question.states) {
        const text = state === null ? null : stringify(state);
        if (partition === "" && sources.options.biState) {
          shared = text;
          isSharedStored = text !== null;
        }
        remember(partition, text, result === undefined ? null : stringify(result));
        if (isDeleted) deleted.add(partition);
      }
      return goOn();
    },
    // What a projection that ends has come to.
    results() {
      const found = [...states.keys()].filter((name) => states.get(name) !== null).sort();
      const printed = [];
      for (const partition of found) {
        if (partition === "" && partitionOf) continue;
        const text = transforms.length > 0 ? resultOf(states.get(partition)) : states.get(partition);
        if (text !== null && text !== "null") printed.push(`{"partition":${stringify(partition)},"data":${text}}`);
      }
      return `{"results":[${printed.join(",")}]}`;
    },
  };

  for (const name of Object.keys(functions))
    Object.defineProperty(globalThis, name, { value: functions[name], writable: true, configurable: true });
  for (const name of ["Atomics", "SharedArrayBuffer", "WebAssembly", "console"]) delete globalThis[name];
  // Through this one a source could see the functions that call it.
  Object.defineProperty(Error, "prepareStackTrace", { value: undefined, writable: false, configurable: false });
  Object.defineProperty(globalThis, "Error", { value: Error, writable: false, configurable: false });

  /** A line that says what is wanted, and events behind it. */
  return function answer(text, error) {
    if (text === "describe") return stringify({ fault: describe(error) });
    const [first, ...lines] = text.split("\n");
    const question = parse(first);
    try {
      return commands[question.do](question, lines);
    } catch (thrown) {
      return stringify({ fault: describe(thrown) });
    }
  };
})();
