// The streams in which a projection of engine version 2 publishes its states and checkpoints, as KurrentDB's does.
//
// They are written with the batch that they come from, and nothing here resumes from them.  A state is never written
// without a checkpoint, and that stream is deleted last: so it shows which run has left states, unless a user has deleted
// it or let it expire.

import { membersOf } from "./links.mjs";
import { log } from "./log.mjs";
import { mapLimited } from "./migrated/history.mjs";

/** @typedef {import("./runner.mjs").Stored} Stored */
/** @typedef {import("./engine/engine.mjs").Written} Written */

const STATE = "$ProjectionState.V2";
const CHECKPOINT = "$ProjectionCheckpoint.V2";
const AT_ONCE = 500; // streams that are collected before they are deleted

/** @param {string} name @param {string} partition */
const stateStream = (name, partition) => `$projections-${name}-${partition === "" ? "" : `${partition}-`}state`;

/** @param {string} name */
const checkpointStream = (name) => `$projections-${name}-checkpoint`;

/** Release 0.5 kept the version of a migrated one only in "moved".  Those still compute as version 1, but publish too.
 * @param {Pick<Stored, "engineVersion" | "moved">} stored */
export const hasStateStreams = ({ engineVersion, moved }) => (engineVersion ?? moved?.engine) === 2;

/** The version by whose rules it computes. @param {Pick<Stored, "engineVersion" | "computesAs">} stored */
export const engineOf = ({ engineVersion, computesAs }) => computesAs ?? engineVersion ?? 1;

/**
 * The events that publish a batch.  A state that is null is not published.  Nor is the checkpoint of a batch without
 * output, or a projection that reads checkpoints would never come to rest.
 * @param {{ name: string, run: string }} projection @param {import("./writer.mjs").Batch} batch
 * @param {number} position of the last event that was handled @returns {Written[]}
 */
export function stateWrites({ name, run }, { states, causes = [], writes }, position) {
  if (states.length + writes.length === 0) return [];
  const stamp = { $projection: name, $run: run };
  const causeOf = new Map(causes);
  const published = states.filter(([, state]) => state !== null).map(([partition, data]) =>
    ({ stream: stateStream(name, partition), type: STATE, data, metadata: { ...stamp, $causedBy: causeOf.get(partition) } }));
  // Positions in gRPC are 1 higher.
  const data = { commitPosition: position + 1, preparePosition: position + 1 };
  return [...published, { stream: checkpointStream(name), type: CHECKPOINT, data, metadata: stamp }];
}

/** The newest event of a stream, if it has this type; its run is unknown if it was migrated or erased.
 * @param {import("./node.mjs").Node} node @param {string} stream @param {string} type
 * @returns {Promise<{ number: number, run?: string } | null>} */
async function newestOf(node, stream, type) {
  const event = await node.newest(stream);
  return event?.type === type ? { number: event.number, run: membersOf(event.metadata).$run } : null;
}

/**
 * Whether ended runs may have left states, where no checkpoint tells.  Version 1 can follow a deleted projection of
 * version 2, whose progress is removed after its states.
 * @param {import("./node.mjs").Node} node @param {Stored} stored
 */
async function mayHaveLeftStates(node, stored) {
  if (stored.deleted || hasStateStreams(stored)) return true;
  for (const run of stored.former ?? []) if (await node.newest(`$projected-${run}`)) return true;
  return false;
}

/**
 * The streams of a projection "a-b" are named like those of partitions of "a", and stay.
 * @param {import("./node.mjs").Node} node @param {string} name @param {Stored} stored @param {(error: Error) => void} report
 */
async function removeEnded(node, name, stored, report) {
  const { run, former = [], deleted, moved } = stored;
  const runs = deleted ? [...former, run] : former;
  if (runs.length === 0) return;
  const checkpoint = await newestOf(node, checkpointStream(name), CHECKPOINT);
  const hasEnded = checkpoint && (checkpoint.run ? runs.includes(checkpoint.run) : moved);
  if (!hasEnded && (checkpoint?.run || !(await mayHaveLeftStates(node, stored)))) return;
  /** @type {string[]} */
  const others = [];
  for await (const stream of node.streams(`$projection-${name}-`)) others.push(stream.replace("-", "s-"));
  const removeOwn = async (/** @type {string} */ stream) => {
    const state = others.includes(stream) ? null : await newestOf(node, stream, STATE);
    if (state && (state.run ? runs.includes(state.run) : !others.some((other) => stream.startsWith(`${other}-`))))
      await node.remove(stream, state.number);
  };
  const remove = (/** @type {string} */ stream) => removeOwn(stream).catch(report);
  /** @type {string[]} */
  const streams = [];
  for await (const stream of node.streams(`$projections-${name}-`))
    if (stream.endsWith("-state") && streams.push(stream) === AT_ONCE) await mapLimited(streams.splice(0), remove);
  await mapLimited(streams, remove);
  if (hasEnded && !others.includes(checkpointStream(name))) await node.remove(checkpointStream(name), checkpoint.number);
}

/**
 * Delete what the runs before a reset have published, and what a deleted projection has.  Call it before the next run
 * begins.  A stream that fails, as a damaged one does, is logged and holds nothing up.
 * @param {import("./node.mjs").Node} node @param {string} name @param {Stored} stored
 */
export function removeStateStreams(node, name, stored) {
  const report = (/** @type {Error} */ error) => log(`${name}: an earlier state is not deleted: ${error.message}`);
  return removeEnded(node, name, stored, report).catch(report);
}
