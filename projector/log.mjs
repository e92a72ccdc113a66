// The projector's log.

let logsEventData = false;

/** @param {boolean} isAllowed the setting log_event_data */
export function allowEventData(isAllowed) {
  logsEventData = isAllowed;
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
    if (isShown) log(`${this.#name}: ${text}`);
    else if (!this.#hasRedacted) log(`${this.#name}: ${redact(text)}; further such lines are left out`);
    this.#hasRedacted ||= !isShown;
  }
}

/** @param {string} text */
export function log(text) {
  process.stderr.write(`rill-projector: ${text.replace(/[\p{Cc}\u2028\u2029]+/gu, " ")}\n`);
}

/** A fault's message and location. @param {import("./engine/engine.mjs").Fault} fault @returns {string} */
export function formatFault({ message, line, handler, event }) {
  const where = [line ? `line ${line}` : "", handler ? `in ${handler}` : "", event ? `event ${event}` : ""];
  const text = where.filter((part) => part !== "").join(", ");
  return text === "" ? message : `${text[0].toUpperCase()}${text.slice(1)}: ${message}`;
}
