#!/usr/bin/nodejs
// rill-projector: runs the projections that people write, on the node that is
// master; see rill-projector(8).

import { execFile } from "node:child_process";
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { setFlagsFromString } from "node:v8";

import { stayDormant } from "./dormancy.mjs";
import { MAX_LIMIT, defaultLimits, isLimit } from "./engine/limits.mjs";
import { disableSpare } from "./engine/pool.mjs";
import { isKeyReplaced, readKey } from "./key.mjs";
import { PROGRAM, allowEventData, configureLog, log } from "./log.mjs";
import { Node, pause } from "./node.mjs";
import { Projections } from "./projections.mjs";
import { Trust } from "./trust.mjs";
import { serveWorkers } from "./worker_requests.mjs";

const POLL_MS = 1000;
const FIRST_POLL_MS = 200; // until it serves, and until the node takes writes: clients may be waiting for that
// For V8: keep the young generation at its first size, and collect before the heap has multiplied.  These work when set
// after the start, so it does not matter who starts the projector.
const SMALL = ["--semi-space-growth-factor=1", "--heap-growing-percent=30"];
// Optimize only what is really hot: the compiler's threads would otherwise take a quarter of the CPU time while the first
// projections start.  Later versions of V8 do not have the flag.
const OPTIMIZE_LATER = parseInt(process.versions.node, 10) <= 20 ? ["--interrupt-budget=1000000"] : [];
const HELP = `usage: rill-projector [--config FILE] [--url URL] [LIMIT...]

Runs this node's user-defined projections while the node is master.

  --config FILE  the node's rill.json; default $RILL_CONFIG, or else
                 /etc/rill/rill.json
  --url URL      the node's address; default: the url setting in that file
  --log-format text|json  default: the log_format setting
  --no-spare     keep no process ready for the next projection
  --dormant FILE  for a temporary store: wait for the first projection or
                 index, and create FILE before reading it
  --help         show this help and exit

Limits of a projection:
  --execution-timeout MS    CPU time for a call of a handler; default ${defaultLimits.executionTimeout}
  --compilation-timeout MS  CPU time for loading the source; default ${defaultLimits.compilationTimeout}
  --max-state-size N        characters of a state; default ${defaultLimits.maxStateSize}
  --query-expiry MS         how long an unused transient projection is kept;
                            default: until this program exits
`;

/** @param {string} why @returns {never} */
function fail(why) {
  log(why, "error");
  process.exit(1);
}

/** @param {string} option @param {string[]} values */
function lastOf(option, values = []) {
  if (new Set(values).size > 1) log(`--${option} is repeated; using ${values.at(-1)}`);
  return values.at(-1);
}

/** @param {Record<string, any>} values of all options @param {string} option @param {number} fallback */
function readLimit(values, option, fallback) {
  const text = lastOf(option, values[option]) ?? String(fallback);
  if (/^\d+$/.test(text) && isLimit(Number(text))) return Number(text);
  return fail(`--${option} must be a whole number from 1 to ${MAX_LIMIT}, not ${JSON.stringify(text)}`);
}

function readOptions() {
  try {
    const { values } = parseArgs({ options: {
      config: { type: "string", multiple: true },
      url: { type: "string", multiple: true },
      "execution-timeout": { type: "string", multiple: true },
      "compilation-timeout": { type: "string", multiple: true },
      "max-state-size": { type: "string", multiple: true },
      "query-expiry": { type: "string", multiple: true },
      "log-format": { type: "string" },
      "no-spare": { type: "boolean" },
      dormant: { type: "string" },
      help: { type: "boolean", short: "h" },
    } });
    configureLog(values["log-format"]);
    if (values["no-spare"]) disableSpare();
    const limits = {
      executionTimeout: readLimit(values, "execution-timeout", defaultLimits.executionTimeout),
      compilationTimeout: readLimit(values, "compilation-timeout", defaultLimits.compilationTimeout),
      maxStateSize: readLimit(values, "max-state-size", defaultLimits.maxStateSize),
    };
    const queryExpiry = values["query-expiry"] && readLimit(values, "query-expiry", 0);
    return { config: lastOf("config", values.config), url: lastOf("url", values.url), limits, queryExpiry, help: values.help,
      logFormat: values["log-format"], dormant: values.dormant };
  } catch (error) {
    return fail(`${/** @type {Error} */ (error).message}; see --help`);
  }
}

/** @param {string} a @param {string} b @returns {boolean} */
function shareInode(a, b) {
  if (!existsSync(a) || !existsSync(b)) return false;
  const [x, y] = [statSync(a, { bigint: true }), statSync(b, { bigint: true })];
  return x.dev === y.dev && x.ino === y.ino;
}

/**
 * Recognizes the rill.json of a node's folder that was copied, moved or mounted elsewhere.  Its paths and its URL are
 * the original's, until rill starts there and writes it again.  See lib/config/relocate.h.
 * @param {string} path of a rill.json @param {string} data the folder that it names @returns {boolean}
 */
function isRelocated(path, data) {
  const run = join(dirname(realpathSync(path)), "../run");
  const isGenerated = shareInode(path, join(run, "rill.json")) &&
    ["lock", "lighttpd.conf"].every((name) => existsSync(join(run, name)));
  return isGenerated && !shareInode(run, join(data, "run")) && !shareInode(run, join(data, "../run")) &&
    !shareInode(data, join(run, "../store"));
}

/** @param {string} path @returns {{ data: string, url: string, trust?: Trust }} */
function readConfig(path) {
  try {
    const settings = JSON.parse(readFileSync(path, "utf8"));
    const { data, tls, url = `${tls ? "https" : "http"}://127.0.0.1:2113` } = settings;
    configureLog(options.logFormat ?? settings.log_format, settings.log_level);
    allowEventData(settings.log_event_data === true);
    if (isRelocated(path, resolve(dirname(path), data))) {
      fail(`${path} was written for the node in ${data}; start rill on the folder where it is now`);
    }
    return { data: resolve(dirname(path), data), url, trust: tls && new Trust(tls, dirname(path), url) };
  } catch (error) {
    return fail(`the configuration cannot be read: ${/** @type {Error} */ (error).message}`);
  }
}

/** @param {string} folder @returns {string} */
function keyIn(folder) {
  try {
    return readKey(folder, log);
  } catch (error) {
    return fail(`cannot get the key for authenticating to the node: ${/** @type {Error} */ (error).message}`);
  }
}

// What a node reports with "state_names": "leader".
const ROLES = new Map([["leader", "master"], ["follower", "slave"], ["readonlyreplica", "slave"]]);

/** @param {Node} node
 * @returns {Promise<{ role: string, isReadOnly?: boolean }>} role: master, slave, or denied for a wrong key; else nobody
 *   knows just now.  isReadOnly: during a switch; not known while the store is closed */
async function askNode(node) {
  const response = await node.request("GET", "/info").catch(() => null);
  if (response?.status !== 200) return { role: response?.status === 401 ? "denied" : "" };
  const { state, projectionsMode, isReadOnly } = JSON.parse(response.body.toString());
  // A node of version 0.2 always says None: it would not know for whom this acts, and is about to be replaced.
  return { role: projectionsMode === "None" ? "" : ROLES.get(state) ?? state, isReadOnly };
}

// Node.js cannot send to a Unix datagram socket itself.
function notifySystemd() {
  if (!process.env.NOTIFY_SOCKET) return;
  execFile("systemd-notify", ["--ready"], (error) => {
    if (error) log(`cannot notify systemd: ${error.message}`);
  });
}

const options = readOptions();
if (options.help) {
  process.stdout.write(HELP);
  process.exit();
}
Object.assign(defaultLimits, options.limits);
for (const flag of [...SMALL, ...OPTIMIZE_LATER]) setFlagsFromString(flag);
process.umask(0o077);
const config = readConfig(options.config ?? (process.env.RILL_CONFIG || "/etc/rill/rill.json"));
let key = keyIn(config.data);
const node = new Node(options.url ?? config.url, key, config.trust);
// Whatever it waits for: what has not been written yet is computed again, and the engines end with this process.
for (const signal of ["SIGTERM", "SIGINT"]) process.on(signal, () => process.exit());
// Without waiting for the node, which may have no master for a long time.
notifySystemd();

/** @type {Projections | null} */
let projections = null;
let isServing = false;
let reportStarted = () => {};

/** @param {import("./worker_requests.mjs").Wake} [wake] */
async function beginServing(wake) {
  await serveWorkers(config.data, node, () => projections, wake);
  isServing = true;
  log(`serves ${options.url ?? config.url}`, "info", PROGRAM);
}

if (options.dormant !== undefined) {
  const asked = new AbortController();
  /** @type {Promise<void>} */
  const started = new Promise((resolved) => (reportStarted = resolved));
  await beginServing(() => {
    asked.abort();
    return started;
  });
  await stayDormant(node, config.data, options.dormant, asked.signal);
  node.useKey(key = keyIn(config.data));
}
for (;;) {
  const { role, isReadOnly } = await askNode(node);
  // A new key alone would not do: the states in memory belong to the old store.
  if (role !== "" && isKeyReplaced(config.data, key)) fail(`${config.data} was replaced, as by a restore; exiting to be restarted`);
  if (projections && (role === "slave" || (isReadOnly !== undefined && isReadOnly !== projections.isIdle))) {
    await projections.stop();
    projections = null;
  }
  if (role === "master" && !projections) {
    projections = new Projections(node, options.queryExpiry, isReadOnly);
    await projections.started;
    reportStarted();
  }
  if ((role === "master" || role === "slave") && !isServing) await beginServing();
  await pause(isServing && !projections?.isIdle ? POLL_MS : FIRST_POLL_MS);
}
