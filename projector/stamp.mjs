// The metadata by which a projection in KurrentDB's dialect knows the events that it wrote, and in which run.

import { membersOf } from "./links.mjs";
import { isFrom } from "./migrated/history.mjs";

const FORMAT = 4; // of $v, as KurrentDB counts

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
