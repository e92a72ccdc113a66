// The states that a migrated projection had on its old server.  Each is read from the copied streams when its partition
// is first needed, and counts until a state is written here.

import { isName } from "../targets.mjs";
import { CannotResume, isAfter, mapLimited, tagOf } from "./history.mjs";

/** @typedef {import("../engine/engine.mjs").StoredState} StoredState */

/** @param {any} event @returns {unknown} its data, which a line has as a text if it was not marked as JSON */
function parseData({ data, isJson, eventNumber, streamId }) {
  if (data !== undefined && (typeof data !== "string" || isJson)) return data;
  try {
    return data === "" ? null : JSON.parse(data);
  } catch {
    throw new CannotResume(`The state in ${eventNumber}@${streamId} is not JSON. Reset the projection to compute it again.`);
  }
}

export class MigratedStates {
  #history;
  #checkpoint;
  #kind;
  #hasResults;
  #maySkip;

  /** @param {import("./history.mjs").History} history @param {import("./checkpoint.mjs").Checkpoint} checkpoint
   * @param {import("../runner.mjs").Stored} stored */
  constructor(history, checkpoint, { config, definition: { options, streams, categories } }) {
    this.#history = history;
    this.#checkpoint = checkpoint;
    this.#kind = history.migration.engine === 2 ? "state" : "checkpoint";
    this.#hasResults = options.producesResults === true;
    // The events that a state includes need not be handled again, unless they have other effects.
    this.#maySkip = checkpoint.isExact && !config.emitEnabled && !options.biState && streams.length + categories.length <= 1;
  }

  partitions() {
    return this.#history.partitions(this.#kind);
  }

  /** @param {string[]} partitions @param {import("../states.mjs").ReadVersions} readVersions
   * @returns {Promise<StoredState[]>} Throws CannotResume. */
  async read(partitions, readVersions) {
    const history = this.#history;
    const kinds = this.#maySkip && history.migration.resultIsState ? [this.#kind, "result"] : [this.#kind];
    const versions = await readVersions(partitions.flatMap((name) => kinds.map((kind) => history.stream(kind, name))).filter(isName));
    const newest = (/** @type {string} */ stream) => (isName(stream) && versions?.get(stream) !== -1 ? history.newest(stream) : null);
    return mapLimited(partitions, async (partition) => {
      const [saved, result] = await Promise.all(kinds.map((kind) => newest(history.stream(kind, partition))));
      if (this.#kind === "state") return [partition, saved && parseData(saved), false, undefined, -1];
      if (await this.#isNewer(result, saved))
        return [partition, parseData(result), false, undefined, await this.#checkpoint.idOf(tagOf(result))];
      return this.#fromCheckpoint(partition, saved);
    });
  }

  /** Whether a result has a later state than the checkpoint, and the link to it was written, too.
   * @param {any} result @param {any} saved */
  async #isNewer(result, saved) {
    if (result?.eventType !== "Result" || !this.#history.wrote(result) || result.position < (saved?.position ?? -1)) return false;
    const last = await this.#history.newest(this.#history.stream("result"));
    return last !== null && !(this.#history.wrote(last) && isAfter(tagOf(result), tagOf(last)));
  }

  /** @param {string} partition @param {any} newest event of its checkpoints @returns {Promise<StoredState>} */
  async #fromCheckpoint(partition, newest) {
    const type = partition === "" ? "$ProjectionCheckpoint" : "$Checkpoint";
    if (newest?.eventType !== type || !this.#history.wrote(newest)) return [partition, null];
    const event = this.#isAhead(newest) && (this.#hasResults || !this.#maySkip) ? await this.#rewind(newest) : newest;
    if (event === null) return [partition, null];
    const data = parseData(event);
    const [state = null, result] = Array.isArray(data) ? data : [data];
    return [partition, state, false, result, this.#isAhead(event) ? await this.#checkpoint.idOf(tagOf(event)) : -1];
  }

  /** The old server writes the partitions' checkpoints first, and may have stopped before the projection's.  Numbers in
   * a stream that an earlier query read do not count. @param {any} event */
  #isAhead(event) {
    const { tag } = this.#checkpoint.saved;
    const { $c, $p, $s = {} } = tagOf(event);
    return isAfter({ $c, $p, $s: Object.fromEntries(Object.entries($s).filter(([name]) => tag?.$s?.[name] !== undefined)) }, tag);
  }

  /** The last checkpoint that is not ahead, or the oldest that is left; null: the partition had none. @param {any} newest */
  async #rewind(newest) {
    let oldest = newest;
    for await (const event of this.#history.backward(newest.streamId)) {
      if (event.number < oldest.number - 1) break;
      if (!this.#history.wrote(event)) return null;
      if (!this.#isAhead(event)) return event;
      oldest = event;
    }
    return oldest.number === 0 ? null : oldest;
  }
}
