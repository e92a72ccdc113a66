// The metadata by which a projection in KurrentDB's dialect knows the events that it wrote, and in which run.

import { membersOf } from "./links.mjs";
import { isFrom } from "./migrated/history.mjs";

const FORMAT = 4; // of $v, as KurrentDB counts
const FNV_PRIME = 0x01000193;

/**
 * An id that shows that a projection wrote the event to this stream: an application may pass on a stamp, or an id, but
 * then the two do not fit.  The last four bytes are the FNV-1a hash of the first four and the name.  See
 * migrate/switch/output.h.
 * @param {string} id a random one @param {string} stream
 */
export function markId(id, stream) {
  let hash = 0x811c9dc5;
  for (let i = 0; i < 8; i += 2) hash = Math.imul(hash ^ Number.parseInt(id.slice(i, i + 2), 16), FNV_PRIME);
  for (const byte of Buffer.from(stream)) hash = Math.imul(hash ^ byte, FNV_PRIME);
  return id.slice(0, -8) + (hash >>> 0).toString(16).padStart(8, "0");
}

export class Stamp {
  #id;
  #epoch;
  #wasImported;
  #migration;
  /** $v is id:epoch:version:format, as in KurrentDB. */
  members;

  /** @param {string} name @param {import("./runner.mjs").Stored} stored */
  constructor(name, { run, first = run, epoch = -1, version = 0, brought, moved }) {
    // A later projection of the same name has another first run.
    this.#id = Number.parseInt(first.slice(0, 7), 16);
    this.#epoch = epoch;
    this.#wasImported = brought !== undefined;
    this.#migration = run === first ? moved : undefined;
    this.members = { $v: `${this.#id}:${epoch}:${version}:${FORMAT}`, $projection: name };
  }

  get wasReset() {
    return this.#epoch >= 0;
  }

  /**
   * Who wrote an event: this run, one before a reset, or somebody else.
   * @param {unknown} metadata as a line has it @returns {"this" | "earlier" | "other"}
   */
  writerOf(metadata) {
    const { $v, $projection } = membersOf(metadata);
    if (typeof $v !== "string") return "other";
    if (this.#migration && isFrom(this.#migration, metadata)) return "this";
    // The server that it was imported from lets only one projection write to a stream.
    if ($projection === undefined) return this.#wasImported ? "earlier" : "other";
    const [id, epoch] = $v.split(":").map(Number);
    if ($projection !== this.members.$projection || id !== this.#id) return "other";
    return epoch === this.#epoch ? "this" : "earlier";
  }
}
