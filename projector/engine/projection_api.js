// What runs beside the user's source, in its realm: the functions that it calls,
// and what calls its handlers.
//
// This is a script that makes, of the value of events.js, one function: text in
// and text out.  Nothing else goes over the border, in neither direction, so the
// source never sees an object of the program around it.  It may change whatever
// is built in, as old sources do; so what is needed here is taken before it runs.
//
// The rules are KurrentDB's, but where isEventStore4 says otherwise: those are
// what stored projections compute by, and must never change.  isEngine2 has those
// of KurrentDB's second engine, which makes no results.
(function (events) {
  "use strict";

  const { deletedBy, deletion, forEventStore4, forKurrentDB, isBroken } = events;
  // Each lookup of a global name is slow in such a realm.
  const { Array, Error, Map, Number, Object, Set, String } = globalThis;
  const { parse, stringify } = JSON;
  const { now } = Date;

  // A reply ends early rather than grow beyond these.
  const MAX_MS = 200;
  const MAX_EVENTS = 19000; // to be written, of the 20000 that the node takes
  const MAX_CHARACTERS = 3 << 20;
  // States that are remembered, in characters; beyond it all are asked for again.
  const MAX_REMEMBERED = 64 << 20;
  const ENTRY = 40; // what a partition counts beside its name and state
  const MAX_LOGGED = 100;
  const MAX_NAME = 950; // bytes of a partition's

  const OPTIONS = ["resultStreamName", "$includeLinks", "includeLinks", "processingLag", "reorderEvents", "biState",
    "disableParallelism"];
  const SPECIAL = ["$any", "$init", "$initShared", "$created", "$deleted"]; // handlers that are not called for a type
  const OWN = /^\$project(ion|ed)-/; // the streams that definitions and states lie in

  const sources = { allStreams: false, streams: [], categories: [], options: {} };
  let hasSource = false;
  let handlers = null; // null: when() was not called
  let types = []; // of the events that are handled; none: all
  let partitionOf = null;
  let isByStream = false;
  let hasOutput = false;
  const transforms = []; // of the state, to a result
  let outputs = [null, null]; // streams of results, the second with {0}

  let ownName = ""; // the projection's
  let isEventStore4 = false;
  let isEngine2 = false;
  let hasStateStreams = false; // each state is written twice
  let notJson; // the data of an event that is not JSON
  let feed = null; // the stream that numbers the lines
  let emits = false;
  let maxStateSize = 0; // characters
  let ends = false; // results are asked for in the end
  /** @type {Map<string, string | null>} partitions' states as JSON; null: there is none */
  let states = new Map();
  let remembered = 0; // characters in it
  let results = new Map(); // what transforms made of them, as JSON
  let deleted = new Set(); // partitions of these whose stream is deleted
  let nulled = new Set(); // those whose state a handler has set to null
  let migrated = new Map(); // those whose state comes from another server: the id of the last line that it includes
  let knowsAll = false; // what is not in it, is not there
  let shared = null; // state of all partitions, as JSON
  /** What the last handler left, before it became JSON: KurrentDB passes it on while the partition stays the same. */
  let live = { partition: null, state: null };

  /** Output that has not been returned yet: touched has partitions' states and results, fresh those of them
   * that are not stored yet, and causes the ids of the events that changed them last. */
  const nothing = () => ({ writes: [], results: [], logs: [], characters: 0, touched: new Map(), fresh: new Set(), causes: new Map() });
  let out = nothing();
  let isSharedStored = false;
  let current = null; // the item in hand: see makeItem()
  let working = ""; // which function of the source is at work
  let longestCallMs = 0; // of these, for the current request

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
      partitionOf = null;
      return chain;
    },
    partitionBy(choose) {
      wantFunction(choose, "partitionBy");
      partitionOf = choose;
      return chain;
    },
    when(given) {
      handlers = Object.create(null);
      for (const name of Object.keys(given ?? {})) if (typeof given[name] === "function") addHandler(name, given[name]);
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
      return transform((state) => {
        const answer = takes(state);
        return answer === true || (isEventStore4 && answer) ? state : null;
      });
    },
    $defines_state_transform() {
      hasOutput = true;
    },
    outputTo(stream, pattern) {
      hasOutput = true;
      outputs = [stream, pattern ?? null];
      return chain;
    },
  });

  function addHandler(name, handler) {
    wantFunction(handler, `the handler of ${name}`);
    handlers ??= Object.create(null);
    handlers[name] = handler;
    if (name === "$initShared" && !isEventStore4) sources.options.biState = true;
  }

  function transform(change) {
    if (isEngine2) return chain;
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
    // Names often come from events, which anybody may have written: the writer checks them.
    addWrite({ stream: nameFrom(stream), ...event, metadata: withCauses(event.metadata) });
  }

  function addWrite(written) {
    const text = toJson(current.id === undefined ? written : { ...written, id: current.id });
    out.writes.push(text);
    out.characters += text.length;
  }

  /** The metadata of a written event, with where it comes from. */
  function withCauses(given) {
    const { event, told } = current;
    const correlation = event?.metadata?.$correlationId;
    if (isEventStore4)
      return { ...given, $causedBy: told.eventId, ...(correlation === undefined ? {} : { $correlationId: correlation }) };
    const metadata = { ...placeOf(current), ...given, $causedBy: told.eventId };
    if (metadata.$correlationId === undefined && event?.isJson && correlation) metadata.$correlationId = correlation;
    return metadata;
  }

  /** Where an event stands in what the projection reads. */
  function placeOf({ told, position }) {
    if (feed === null) return {};
    return feed === "$all" ? { $c: position, $p: position } : { $s: { [feed]: told.number } };
  }

  function withoutSystem(metadata) {
    const kept = Object.entries(metadata ?? {}).filter(([name]) => !name.startsWith("$"));
    return Object.fromEntries(kept);
  }

  const functions = {
    fromAll: () => begin((s) => (s.allStreams = true)),
    fromStream: (name) => begin((s) => (s.streams = names([name], "fromStream"))),
    fromStreams: (...given) => begin((s) => (s.streams = names(given, "fromStreams"))),
    fromCategory: (...given) =>
      begin((s) => (s.categories = names(isEventStore4 ? given.slice(0, 1) : given, "fromCategory"))),
    fromCategories: (...given) => begin((s) => (s.categories = names(given, "fromCategories"))),
    fromStreamsMatching: refuse("fromStreamsMatching"),
    fromStreamCatalog: refuse("fromStreamCatalog"),
    options(given) {
      for (const name of Object.keys(given ?? {})) {
        const known = OPTIONS.find((option) => option.toLowerCase() === name.toLowerCase());
        if (!known) throw new Error(`unknown option ${name}; valid options are ${OPTIONS.join(", ")}`);
        sources.options[known] = given[name];
      }
    },
    on_event: (type, handler) => addHandler(type, handler),
    on_any: (handler) => addHandler("$any", handler),
    emit(stream, type, data, metadata) {
      write(stream, { type: nameFrom(type), data: data === undefined ? null : data, metadata });
    },
    linkTo(stream, event, metadata) {
      write(stream, { type: "$>", data: `${event.sequenceNumber}@${event.streamId}`, isBytes: true, metadata });
    },
    copyTo(stream, event, metadata) {
      write(stream, {
        type: event.eventType, data: event.isJson ? layOut(event.bodyRaw) : event.bodyRaw ?? "", isBytes: true,
        ...(event.isJson ? {} : { copy: { streamId: event.streamId, number: Number(event.sequenceNumber) } }),
        metadata: { ...withoutSystem(event.metadata), ...metadata },
      });
    },
    linkStreamTo(stream, name, metadata) {
      write(stream, { type: "$@", data: String(name), isBytes: true, metadata });
    },
    log(...given) {
      if (out.logs.length < MAX_LOGGED) out.logs.push(given.map(toLogged).join(" ").slice(0, 1000));
    },
  };

  function toLogged(value) {
    try {
      return typeof value === "object" && !(value instanceof Error) ? stringify(value) : String(value);
    } catch {
      return String(value); // it contains itself
    }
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

  /* Events. */

  /** The stream in whose state an event counts.  In a category that is the one in which a link lies, whatever the link
   * says: who may write to one stream of it does not change the states of others. */
  function streamOf({ streamId, link }) {
    if (link && readsCategoryOf(link.streamId)) return link.streamId;
    if (typeof link?.metadata?.$o === "string") return link.metadata.$o;
    return streamId.startsWith("$$") ? streamId.slice(2) : streamId;
  }

  /** $by_category may end categories elsewhere than at the first dash.  But a link in a stream that the source does not
   * name has come by a category. */
  function readsCategoryOf(stream) {
    const first = stream.slice(0, Math.max(0, stream.indexOf("-")));
    const named = sources.streams.filter((name) => name.startsWith("$ce-")).map((name) => name.slice("$ce-".length));
    return [...sources.categories, ...named].some((category) =>
      category === first || (stream.startsWith(category) && !sources.streams.includes(stream)));
  }

  /** Whether a line is no event for this projection. */
  function isLeftOut(told) {
    if (told.isRedacted === true) return true; // a handler would fail on the missing data
    if (isEngine2 && told.eventType.startsWith("$")) return true;
    if (told.link?.metadata?.$projection === ownName && ownName !== "") return true; // that would never end
    if (told.eventType === "$>" && !told.link) return !showsLinks(); // else it leads nowhere
    if (isEventStore4) return isIndexedDeletion(told);
    return isBroken(told) || (deletedBy(told) !== null && !(sources.allStreams && types.length === 0));
  }

  /** Whether it is the entry by which a category reports a deletion. */
  function isIndexedDeletion(told) {
    return deletedBy(told) !== null && !told.link && !sources.allStreams && !sources.streams.includes(told.streamId);
  }

  function showsLinks() {
    return !isEventStore4 && sources.allStreams && types.length === 0 && sources.options.$includeLinks === true;
  }

  /**
   * What is to be handled of a line of a live feed, and that of the index's entry by which it came; null: nothing.
   * event is what handlers get; of a deletion in KurrentDB's dialect, null.
   */
  function makeItem(line, entry) {
    const told = parse(line);
    const record = { line, told, entry };
    const position = told.link?.position ?? told.position;
    const gone = handlers?.$deleted ? deletedBy(told) : null;
    if (gone !== null) return { told, position, partition: gone, isDeletion: true, event: isEventStore4 ? deletion(record, gone) : null };
    if (isLeftOut(told)) return null;
    const partition = isByStream ? streamOf(told) : "";
    const category = sources.categories.length === 1 && !isEngine2 ? sources.categories[0] : null;
    const event = isEventStore4 ? forEventStore4(record, partition) : forKurrentDB(record, partition, category, notJson);
    return { told, position, partition, isDeletion: false, event };
  }

  const isPartitioned = () => isByStream || partitionOf !== null;
  const takesType = (type) => types.length === 0 || types.includes(type);

  /** The partition that partitionBy() chooses; null: the event is skipped. */
  function choosePartition(event) {
    if (!isEventStore4 && !takesType(event.eventType)) return null;
    const chosen = timed("partitionBy", () => partitionOf(event));
    if (isEventStore4) return String(chosen ?? "") || null;
    return typeof chosen === "string" || typeof chosen === "number" ? String(chosen) : null;
  }

  /* States. */

  /** A state that is null is none. */
  function remember(partition, given, result) {
    const text = given === "null" ? null : given;
    const before = states.get(partition);
    remembered += (text?.length ?? 0) - (before?.length ?? 0) + (before === undefined ? partition.length + ENTRY : 0);
    states.set(partition, text);
    if (transforms.length === 0) return;
    remembered += (result?.length ?? 0) - (results.get(partition)?.length ?? 0);
    results.set(partition, result ?? null);
  }

  /** Only when all output has been returned, for what is forgotten is asked for again. */
  function forgetSome() {
    if (!remembersTooMuch()) return;
    states = new Map();
    results = new Map();
    deleted = new Set();
    nulled = new Set();
    migrated = new Map();
    remembered = 0;
    knowsAll = false;
  }

  function remembersTooMuch() {
    return remembered > MAX_REMEMBERED && !ends;
  }

  /** JSON, with a BigInt as a string. */
  function toJson(value) {
    try {
      return stringify(value);
    } catch {
      return stringify(value, (_, member) => (typeof member === "bigint" ? String(member) : member));
    }
  }

  function toText(value, what) {
    if (value !== null && typeof value === "object" && typeof value.then === "function")
      throw new Error("handlers cannot be asynchronous");
    const text = toJson(value === undefined ? null : value);
    if (text === undefined) throw new Error(`${what} cannot be converted to JSON`);
    checkSize(text.length, what);
    return text;
  }

  /** @param {number} size @param {string} what */
  function checkSize(size, what) {
    if (size <= maxStateSize) return;
    const detail = isEventStore4 ? "" : `: its size of ${size} exceeds the configured MaxProjectionStateSize`;
    throw new Error(`${what} has more than ${maxStateSize} characters${detail}`);
  }

  /** @param {string} name of a function of the source @param {() => unknown} run calls it */
  function timed(name, run) {
    working = name;
    const begun = now();
    const value = run();
    const took = now() - begun;
    if (took > longestCallMs) longestCallMs = took;
    return value;
  }

  function call(name, ...given) {
    return timed(name, () => handlers[name](...given));
  }

  function initial(name) {
    return handlers?.[name] ? call(name) : {};
  }

  const hasState = (partition) => (states.get(partition) ?? null) !== null;
  const isNew = (partition) => !hasState(partition) && !nulled.has(partition);
  const hasOwnHandler = (type) => handlers?.[type] !== undefined && !SPECIAL.includes(type);

  /** Whether an item changes a state, or may.  A deletion counts once, until the stream is there again. */
  function isWanted({ told, partition, isDeletion }) {
    if (isDeletion) return !deleted.has(partition) && (!isEventStore4 || hasState(partition) || !takesEvents());
    if (!isEventStore4) return takesType(told.eventType);
    return handlers === null || handlers.$any !== undefined || hasOwnHandler(told.eventType);
  }

  /** The state that an event of a partition starts from; with biState, the pair. */
  function stateBefore(partition) {
    if (live.partition === partition && hasState(partition)) return live.state;
    const own = isNew(partition) ? initial("$init") : parse(states.get(partition));
    return sources.options.biState === true ? [own, shared === null ? initial("$initShared") : parse(shared)] : own;
  }

  /** Have a handler change a state, or replace it. */
  function pass(name, state, event) {
    const next = call(name, state, event);
    return next === undefined ? state : next;
  }

  /** $any runs before the event's own handler, and each handler may return a state. */
  function foldAsEventStore4({ event, partition, isDeletion }) {
    if (handlers === null) return sources.options.biState === true ? [event.data, null] : event.data;
    let state = stateBefore(partition);
    if (isDeletion) return pass("$deleted", state, event);
    if (!hasState(partition) && isPartitioned() && handlers.$created) state = pass("$created", state, event);
    if (handlers.$any) state = pass("$any", state, event);
    return hasOwnHandler(event.eventType) ? pass(event.eventType, state, event) : state;
  }

  /** One handler runs, or without any the event's data is the state.  What $created and $deleted return is dropped. */
  function foldAsKurrentDB({ event, partition, isDeletion }) {
    const state = stateBefore(partition);
    if (isDeletion) {
      call("$deleted", state, null, partition, false);
      return state;
    }
    if (isNew(partition) && handlers?.$created) call("$created", state, event);
    if (hasOwnHandler(event.eventType)) return pass(event.eventType, state, event);
    if (handlers?.$any) return pass("$any", state, event);
    const data = event.isJson ? event.data : event.bodyRaw;
    return sources.options.biState === true ? [data, state[1]] : data;
  }

  /** @returns {[string, string | null]} a partition's state, and the one that all share, as JSON */
  function printState(state) {
    if (sources.options.biState !== true) return [toText(state, "the state"), null];
    if (!Array.isArray(state)) throw new Error("with biState, a handler must return [own, shared]");
    return [toText(state[0], "the state"), toText(state[1], "the shared state")];
  }

  /** @returns {string | null} the result of a state as JSON; null: there is none */
  function resultOf(state) {
    let value = state;
    for (const change of transforms) {
      value = timed("transformBy", () => change(value));
      if (value === null || value === undefined) return null;
    }
    return toText(value, "the result");
  }

  /** What the transforms make of a partition's new state, which is given as it is and as JSON; undefined: there are none. */
  function transformed(partition, state, text) {
    if (transforms.length === 0) return undefined;
    if (isEventStore4) return resultOf(parse(text));
    return text === (states.get(partition) ?? "null") ? storedResult(partition) : resultOf(state);
  }

  /** @returns {string | null} */
  function storedResult(partition) {
    const text = (transforms.length > 0 ? results : states).get(partition) ?? null;
    return text === "null" ? null : text;
  }

  /** Write a partition's result if it has changed.  Call it before the new one is remembered. */
  function addResult(partition, given) {
    const text = given === "null" ? null : given;
    if (text === storedResult(partition) || (text === null && isEventStore4)) return;
    const id = current.id === undefined ? "" : `"id":${current.id},`;
    const whole = `{${id}"partition":${stringify(partition)},"data":${text},"metadata":${stringify(withCauses({}))}}`;
    out.results.push(whole);
    out.characters += whole.length;
  }

  /** List a partition that gets its first state. */
  function addPartition(partition) {
    if (isEventStore4 || partition === "" || hasState(partition)) return;
    addWrite({ stream: `$projections-${ownName}-partitions`, type: "$partition", data: partition, isBytes: true, metadata: placeOf(current) });
  }

  /** A stream that was deleted is there again: that is written with its state, whether or not a handler changes it. */
  function revive(partition) {
    deleted.delete(partition);
    touchUnchanged(partition);
  }

  function touchUnchanged(partition) {
    touch(partition, states.get(partition) ?? null, transforms.length > 0 ? storedResult(partition) : undefined);
  }

  /** Have a state written.  Call it before the new one is remembered. */
  function touch(partition, state, result) {
    const before = out.touched.get(partition);
    if (migrated.delete(partition) || (before === undefined && !hasState(partition))) out.fresh.add(partition);
    out.characters += (state?.length ?? 0) - (before === undefined ? -partition.length : before[0]?.length ?? 0);
    out.touched.set(partition, [state, result]);
  }

  /** Handle one item. */
  function apply(item) {
    const { partition, isDeletion } = item;
    if (item.id <= migrated.get(partition)) {
      if (item.id === migrated.get(partition)) touchUnchanged(partition);
      return;
    }
    if (!isDeletion && deleted.has(partition)) revive(partition);
    if (!isWanted(item)) return;
    const state = isEventStore4 ? foldAsEventStore4(item) : foldAsKurrentDB(item);
    const [text, all] = printState(state);
    const result = transformed(partition, state, text);
    if (!isEventStore4 && result) checkSize(text.length + result.length, "the state with its result");
    if (hasOutput && !ends && !isEngine2) {
      if (text !== "null") addPartition(partition);
      addResult(partition, result === undefined ? text : result);
    }
    if (all !== null) shared = all;
    if (!isEventStore4) live = { partition, state };
    const isSame = !isEventStore4 && !isDeletion && !migrated.has(partition) && text === states.get(partition);
    if (!isSame) touch(partition, text, result);
    if (!isSame && hasStateStreams) out.causes.set(partition, item.told.eventId);
    if (all !== null && hasStateStreams) out.causes.set("", item.told.eventId);
    if (isEngine2 && text === "null") nulled.add(partition);
    remember(partition, text, result);
    if (isDeletion) deleted.add(partition);
  }

  /* Requests of the projector. */

  /** The line of the source that an error comes from, if known. */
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
      // The defaults apply.
    }
    return { message, line, handler: working };
  }

  /** The types that are read; none: all.  In KurrentDB a handler for a type cancels a $any that stands before it. */
  function wantedTypes() {
    const all = Object.keys(handlers ?? {});
    const own = all.filter(hasOwnHandler);
    if (!handlers?.$any) return own;
    if (isEventStore4 || all.indexOf("$any") > all.indexOf(own.at(-1))) return [];
    functions.log("$any is never called: to have it handle the other types, put it after their handlers");
    return own;
  }

  function takesEvents() {
    return handlers === null || handlers.$any !== undefined || types.length > 0;
  }

  function define() {
    if (!hasSource) throw new Error("the projection reads no events: start with fromAll(), fromStream() or another source");
    const { biState, resultStreamName } = sources.options;
    if (biState === true && !isPartitioned()) throw new Error("biState needs foreachStream() or partitionBy()");
    if (resultStreamName !== undefined && typeof resultStreamName !== "string")
      throw new Error("resultStreamName must be a stream name");
    for (const name of [resultStreamName, ...outputs])
      if (name && (typeof name !== "string" || OWN.test(name))) throw new Error(`results cannot be written to ${stringify(name)}`);
    if (handlers?.$deleted && !isByStream) throw new Error("$deleted needs foreachStream()");
    types = wantedTypes();
    return {
      ...(isEventStore4 ? {} : { dialect: "kurrentdb" }),
      ...(sources.allStreams ? { allStreams: true } : {}),
      categories: sources.categories, streams: sources.streams,
      ...(types.length === 0 ? { allEvents: true } : {}), events: types,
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

  /** The lines in hand; items: those that had to be parsed before their turn. */
  let pending = { lines: [], links: [], ids: [], after: -1, mayKeep: false, items: [] };

  /** Whether a state cannot be stored under that name. */
  function isTooLong(partition) {
    if (3 * partition.length <= MAX_NAME) return false;
    let bytes = 0;
    for (const c of partition) bytes += c < "\x80" ? 1 : c < "\u0800" ? 2 : c.length + 2;
    return bytes > MAX_NAME;
  }

  /** The item of a line, with its partition; null: it does not count. */
  function makePending(i) {
    const item = makeItem(pending.lines[i], pending.links[i]);
    if (item === null || item.position <= pending.after) return null;
    item.id = pending.ids[i];
    if (partitionOf !== null && item.event !== null) item.event.partition = item.partition = choosePartition(item.event);
    if (item.partition === null || (item.partition === "" && isByStream)) return null;
    if (!isTooLong(item.partition)) return item;
    throw new Error(`the name of its partition is longer than ${MAX_NAME} bytes`);
  }

  /** Partitions of these events whose state has to be asked for.  A fault is reported when it is the event's turn. */
  function missing() {
    if (knowsAll) return [];
    const found = new Set();
    if (sources.options.biState && shared === null && !states.has("")) found.add("");
    try {
      while (pending.items.length < pending.lines.length) {
        const item = makePending(pending.items.length);
        pending.items.push(item);
        if (item !== null && !states.has(item.partition)) found.add(item.partition);
      }
    } catch {
      // The events before it come first.
    }
    return [...found];
  }

  /** An event to a new stream takes two more: the stream's metadata, and a note of its name or a link. */
  function isFull() {
    const events = out.touched.size + out.fresh.size + 3 * (out.writes.length + out.results.length + out.causes.size);
    return events > MAX_EVENTS || out.characters * (hasStateStreams ? 2 : 1) > MAX_CHARACTERS;
  }

  function work() {
    const started = now();
    let fault = null;
    let handled = 0;
    while (handled < pending.lines.length && (handled === 0 || !(isFull() || now() - started > MAX_MS))) {
      const before = [out.writes.length, out.results.length];
      try {
        current = pending.items[handled] === undefined ? makePending(handled) : pending.items[handled];
        if (current !== null) apply(current);
      } catch (error) {
        fault = { ...describe(error), event: nameOf(pending.lines[handled]) };
        [out.writes.length, out.results.length] = before;
        break;
      } finally {
        current = null;
      }
      handled++;
    }
    if (pending.mayKeep && fault === null && !isFull() && !remembersTooMuch()) return stringify({ handled, isKept: true, longestCallMs });
    return print(handled, fault);
  }

  /** Return all output since the last call. */
  function print(handled, fault) {
    const { touched, fresh, causes, logs, writes, results } = out;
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
    return `{"handled":${handled},"cached":${states.size},"fault":${stringify(fault)},"logs":${stringify(logs)},"states":[${parts.join(",")}],` +
      (hasStateStreams ? `"causes":${stringify([...causes])},` : "") +
      `"longestCallMs":${longestCallMs},"fresh":${stringify([...fresh])},"deleted":${stringify(gone)},"writes":[${writes.join(",")}],"results":[${results.join(",")}]}`;
  }

  function goOn() {
    const need = missing();
    return need.length > 0 ? stringify({ need, longestCallMs }) : work();
  }

  const commands = {
    prepare(request) {
      ownName = request.name ?? "";
      isEventStore4 = request.dialect === "eventstore4";
      isEngine2 = request.engineVersion === 2 && !isEventStore4;
      hasStateStreams = request.hasStateStreams === true;
      notJson = request.dialect === "auto" ? null : undefined;
      feed = request.feed ?? null;
      emits = request.emits;
      ends = request.ends;
      knowsAll = request.isNew;
      maxStateSize = request.maxStateSize;
      if (isEventStore4) delete globalThis.SharedArrayBuffer;
      return "{}";
    },
    define: ({ tookMs }) => stringify({ definition: define(), logs: out.logs, longestCallMs: tookMs }),
    handle(request, lines) {
      if (out.touched.size === 0) forgetSome();
      pending = { lines, links: request.links, ids: request.ids, after: request.after, mayKeep: request.mayKeep, items: [] };
      return goOn();
    },
    // The states that were asked for, with null for those that are not there.
    states(request) {
      for (const [partition, state, isDeleted, result, migratedAt] of request.states) {
        const text = state === null ? null : stringify(state);
        if (partition === "" && sources.options.biState) {
          shared = text;
          isSharedStored = text !== null && migratedAt === undefined;
        }
        remember(partition, text, result === undefined || result === null ? null : stringify(result));
        if (isDeleted) deleted.add(partition);
        // Only a state that was written here says whether its stream is deleted.
        if (isEngine2 && text === null && isDeleted !== undefined && migratedAt === undefined) nulled.add(partition);
        if (migratedAt !== undefined) migrated.set(partition, migratedAt);
      }
      return goOn();
    },
    // The final results of a projection that ends.
    results() {
      const found = [...states.keys()].filter((name) => states.get(name) !== null).sort();
      const printed = [];
      for (const partition of found) {
        if (partition === "" && (isEventStore4 ? isPartitioned() : sources.options.biState)) continue;
        const text = storedResult(partition);
        // KurrentDB writes all of them to one stream.
        if (text !== null) printed.push(`{"partition":${stringify(isEventStore4 ? partition : "")},"data":${text}}`);
      }
      return `{"results":[${printed.join(",")}]}`;
    },
  };

  for (const name of Object.keys(functions))
    Object.defineProperty(globalThis, name, { value: functions[name], writable: true, configurable: true });
  for (const name of ["Atomics", "WebAssembly", "console"]) delete globalThis[name];
  // Through this one a source could see the functions that call it.
  Object.defineProperty(Error, "prepareStackTrace", { value: undefined, writable: false, configurable: false });
  Object.defineProperty(globalThis, "Error", { value: Error, writable: false, configurable: false });

  /** A line with the request, followed by events. */
  return function answer(text, error) {
    if (text === "describe") return stringify({ fault: describe(error) });
    const [first, ...lines] = text.split("\n");
    const request = parse(first);
    longestCallMs = 0;
    try {
      return commands[request.do](request, lines);
    } catch (thrown) {
      return stringify({ fault: describe(thrown) });
    }
  };
});
