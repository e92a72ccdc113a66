// The projector's log, in the formats of lib/logging/line.h.

import { fstatSync } from "node:fs";

export const PROGRAM = "rill-projector";
const MAX_LENGTH = 1200; // of a message: a line must fit into one write to a pipe
const LEVELS = {
  debug: { priority: 7, name: "Debug" },
  info: { priority: 6, name: "Information" },
  warn: { priority: 4, name: "Warning" },
  error: { priority: 3, name: "Error" },
};
/** @typedef {keyof typeof LEVELS} Level */

const { dev, ino } = fstatSync(2, { bigint: true });
const hasJournal = process.env.JOURNAL_STREAM === `${dev}:${ino}`;
let lowest = LEVELS.info;
let isJson = false;
let logsEventData = false;

/** @param {boolean} isAllowed the setting log_event_data */
export function allowEventData(isAllowed) {
  logsEventData = isAllowed;
}

/** @param {string} [format] the setting log_format @param {Level} level the setting log_level */
export function configureLog(format, level = "info") {
  isJson = format === "json";
  lowest = LEVELS[level] ?? LEVELS.info;
}

/** For a text that may hold values from events, on its way to the log, which no erasure reaches.  The names of
 * partitions and streams count as such. @param {unknown} text @returns {string} */
export const redact = (text) => (logsEventData ? String(text) : "[redacted: see log_event_data]");

/** Writes what one projection passes to log(). */
export class ProjectionLog {
  #name;
  #source;
  #hasRedacted = false;

  /** @param {string} name @param {string} source its JavaScript */
  constructor(name, source) {
    this.#name = name;
    this.#source = source;
  }

  /** A text that occurs in the source is no event's, and neither is the engine's advice about $any.
   * @param {string} text */
  write(text) {
    const isShown = logsEventData || this.#source.includes(text) || text.startsWith("$any is never called: ");
    if (isShown) log(`${this.#name}: ${text}`, "info");
    else if (!this.#hasRedacted) log(`${this.#name}: ${redact(text)}; further such lines are left out`, "info");
    this.#hasRedacted ||= !isShown;
  }
}

/** @param {string} text @param {Level} level @param {string} topic */
export function log(text, level = "warn", topic = "projections") {
  const { priority, name } = LEVELS[level];
  if (priority > lowest.priority) return;
  const time = new Date().toISOString();
  const message = text.slice(0, MAX_LENGTH).replace(/[\p{Cc}\p{Cs}\u2028\u2029]+/gu, " ");
  const line = isJson
    ? JSON.stringify({ "@t": time, "@l": name, Program: PROGRAM, ProcessId: process.pid, SourceContext: topic, "@mt": message })
    : `${time} ${PROGRAM}[${process.pid}] ${level} ${topic}: ${message}`;
  process.stderr.write(`${hasJournal ? `<${priority}>` : ""}${line}\n`);
}

/** A fault's message and location. @param {import("./engine/engine.mjs").Fault} fault @returns {string} */
export function formatFault({ message, line, handler, event }) {
  const where = [line ? `line ${line}` : "", handler ? `in ${handler}` : "", event ? `event ${event}` : ""];
  const text = where.filter((part) => part !== "").join(", ");
  return text === "" ? message : `${text[0].toUpperCase()}${text.slice(1)}: ${message}`;
}
