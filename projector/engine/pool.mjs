// Which process a source runs in.
//
// The process is the security boundary: it never runs the sources of two owners, not
// even one after the other.  One owner's sources share processes, since a realm costs
// about a fiftieth of the time and memory.

import { setFlagsFromString } from "node:v8";

import { SandboxProcess } from "./process.mjs";

const IDLE_MS = 30000; // for which an empty process waits for its owner's next source
const SPARE_DELAY_MS = 1000; // without a new source, which the start of a process would slow down
const MANY_REALMS = 64;

/** @type {Map<SandboxProcess, { owner: string, idle?: NodeJS.Timeout }>} */
const shared = new Map();
/** It has run no source yet. @type {SandboxProcess | null} */
let spare = null;
/** @type {NodeJS.Timeout | undefined} */
let replacing;
let allowsSpare = true;

/** For a node that is short of memory or tasks. */
export function disableSpare() {
  allowsSpare = false;
}

/** From now on, have a process ready for whoever needs one next. */
export function keepSpare() {
  replacing = undefined;
  if (allowsSpare) spare ??= new SandboxProcess();
}

function unusedProcess() {
  const taken = spare;
  spare = null;
  if (taken) replacing = setTimeout(keepSpare, SPARE_DELAY_MS).unref();
  return taken && !taken.hasEnded ? taken : new SandboxProcess();
}

/** What so many projections allocate for one event would outlive the projector's small young generation, and collecting
 * it would take half of the time.  Growing costs up to 32 MB. */
function growYoungGeneration() {
  if (allowsSpare) setFlagsFromString("--semi-space-growth-factor=2");
}

/** The caller opens a realm in it at once, and calls release() when it has closed that.
 * @param {string | null} owner null: a process that is not shared @returns {SandboxProcess} */
export function acquire(owner) {
  replacing?.refresh();
  for (const [sandbox, use] of shared)
    if (use.owner === owner && sandbox.hasCapacity) {
      clearTimeout(use.idle);
      if (sandbox.size === MANY_REALMS) growYoungGeneration();
      return sandbox;
    }
  const sandbox = unusedProcess();
  if (owner !== null) shared.set(sandbox, { owner });
  return sandbox;
}

/** @param {SandboxProcess} sandbox */
export function release(sandbox) {
  if (!sandbox.isEmpty) return;
  const use = shared.get(sandbox);
  const discard = () => {
    shared.delete(sandbox);
    sandbox.kill();
  };
  if (use && sandbox.hasCapacity) use.idle = setTimeout(discard, IDLE_MS).unref();
  else discard();
}
