/**
 * A store for your tests, with any of Node.js's test runners; see docs/testing.md.
 *
 *     import { startStore } from "rill-event-store/testing";
 *
 *     const store = await startStore();
 *     beforeEach(() => store.reset());
 *     after(() => store.stop());
 *
 * This is a CommonJS module, because both `import` and Jest's `require` can load that.
 */

"use strict";

const { spawn } = require("node:child_process");
const { randomUUID } = require("node:crypto");
const fs = require("node:fs");
const http = require("node:http");
const https = require("node:https");
const os = require("node:os");
const path = require("node:path");
// Not the global ones, which tests replace with fake timers.
const { clearTimeout, setTimeout } = require("node:timers");

const BUNDLED = path.join(__dirname, "../../server/bin/rill");
const READY_FD = 3;
const OPTIONS = ["--temporary", "--port", "0", "--tcp", "off",
  "--ready-fd", `${READY_FD}`, "--parent", `${process.pid}`];
// On loopback, --insecure alone would leave HTTP under access control.
const FULL_ACCESS = ["--insecure", "--set", "sign_in=off"];
// These are meant for the application, or for a real server. rill would take KurrentDB's as
// settings, and the projector would run with the tests' loaders, debugger and coverage. It may
// need the certificates, though, to reach a node with TLS.
const NOT_INHERITED = /^((KURRENTDB|EVENTSTORE)[_:]|NODE_(?!EXTRA_CA_CERTS$))/i;

/**
 * @typedef {object} TemporaryStore The message of each error ends with the node's log.
 * @property {string} connectionString For KurrentDB's gRPC clients.
 * @property {string} url For HTTP, and for Rill's own client.
 * @property {string | null} tcp HOST:PORT for TCP clients, with the options "--tcp", "0".
 * @property {string} data The store's folder.
 * @property {number} pid
 * @property {() => Promise<void>} reset Makes the store as new. It keeps its address, so clients
 *   can be used again. Close subscriptions first: one that reconnects resumes at its old position,
 *   and skips events.
 * @property {() => string} log What the node has logged since its start, or since the last reset
 *   began.
 * @property {() => Promise<void>} stop Stops the store, which removes its files. A second call does
 *   nothing.
 */

/**
 * Starts an empty store on a free port, and resolves once it takes appends.
 *
 * The store does not keep this process alive. It and its files go with stop(), or with this
 * process, however that ends. Call stop() if the runner uses one process for many test files, as
 * Jest does. The program is $RILL_PROGRAM, or else the one in this package, or else `rill` on the
 * PATH.
 *
 * Every client has full access, unless "--dev" is among the options. Then the store requires TLS
 * and sign-in. connectionString names its authority and signs in as admin. So does reset(), which
 * fails if a test has changed admin's password, or while wrong ones have admin throttled.
 *
 * @param {object} [settings]
 * @param {string[]} [settings.options] Further arguments of rill, such as ["--tcp", "0"].
 * @param {number} [settings.timeout] The milliseconds that the start, a reset or the stop may take.
 * @returns {Promise<TemporaryStore>}
 */
async function startStore({ options = [], timeout = 60_000 } = {}) {
  const node = new Node(findProgram(), options, timeout);
  const ready = await node.ready();
  return { ...ready, reset: () => node.reset(ready), log: () => node.log.read(), stop: () => node.stop() };
}

function findProgram() {
  if (process.env.RILL_PROGRAM) return process.env.RILL_PROGRAM;
  if (process.platform !== "linux") {
    throw new Error("Rill runs only on Linux. Run the tests in a Linux container, or start Rill's " +
      "image with Testcontainers: see docs/testing.md in Rill's manual.");
  }
  const onPath = (process.env.PATH ?? "").split(":").map((folder) => path.resolve(folder, "rill"));
  const found = [BUNDLED, ...onPath].find((file) => fs.existsSync(file) && fs.statSync(file).isFile());
  if (found) return found;
  throw new Error("This copy of rill-event-store has only the client, and rill is not on the PATH. " +
    "Install the package that contains the server, or set RILL_PROGRAM.");
}

/** Unlike a pipe, a file never fills up. It has no name, so kill -9 leaves nothing behind. */
class Log {
  #start = 0;
  /** @type {string | null} */
  #textAtClose = null;

  constructor() {
    const name = path.join(os.tmpdir(), `rill-${randomUUID()}.log`);
    this.fd = fs.openSync(name, "ax+", 0o600);
    fs.unlinkSync(name);
  }

  read() {
    if (this.#textAtClose !== null) return this.#textAtClose;
    const bytes = Buffer.alloc(fs.fstatSync(this.fd).size - this.#start);
    return bytes.toString("utf8", 0, fs.readSync(this.fd, bytes, 0, bytes.length, this.#start));
  }

  skipToEnd() {
    this.#start = fs.fstatSync(this.fd).size;
  }

  close() {
    if (this.#textAtClose !== null) return;
    this.#textAtClose = this.read();
    fs.closeSync(this.fd);
  }
}

/** The process of rill. */
class Node {
  log = new Log();
  #program;
  #timeout;
  #child;
  /** @type {Promise<string>} How it ended. */
  #end;

  /** @param {string} program @param {string[]} options @param {number} timeout */
  constructor(program, options, timeout) {
    this.#program = program;
    this.#timeout = timeout;
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name)));
    env.NODE_V8_COVERAGE = undefined; // If it is merely absent, spawn() puts it back.
    const access = options.includes("--dev") ? [] : FULL_ACCESS;
    // Detached, so that it outlives a kill of the runner's process group, and removes its files.
    this.#child = spawn(program, [...OPTIONS, ...access, ...options],
      { env, detached: true, stdio: ["ignore", this.log.fd, this.log.fd, "pipe"] });
    // While somebody waits for it, the timer of #inTime() keeps this process alive.
    this.#child.unref();
    this.#end = new Promise((resolve) => {
      this.#child.on("error", (error) => resolve(error.message));
      this.#child.on("exit", (status, signal) => resolve(signal ?? `exit status ${status}`));
    });
  }

  /** @returns {Promise<Omit<TemporaryStore, "reset" | "log" | "stop">>} */
  async ready() {
    try {
      return JSON.parse(await this.#inTime("start", this.#readyLine()));
    } catch (error) {
      await this.stop().catch(() => {}); // The first error says more.
      throw error;
    }
  }

  async #readyLine() {
    let text = "";
    const channel = /** @type {import("node:stream").Readable} */ (this.#child.stdio[READY_FD]);
    for await (const part of channel.setEncoding("utf8")) {
      text += part;
      if (text.endsWith("\n")) return text;
    }
    throw this.#error(`did not start (${await this.#end})`);
  }

  /** @param {{url: string, connectionString: string}} store */
  async reset({ url, connectionString }) {
    // By now another test's store may have the port.
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) {
      throw this.#error("cannot be reset, because it has stopped");
    }
    this.log.skipToEnd();
    const { status, text } = await post(`${url}/admin/reset`, connectionString, this.#timeout).catch((error) => {
      throw this.#error(`did not answer the reset: ${error.message}`);
    });
    if (status !== 204) throw this.#error(`refused the reset with status ${status}: ${text.trim()}`);
  }

  async stop() {
    try {
      // Without a pid, kill() would signal our own process group.
      if (this.#child.pid) this.#child.kill();
      await this.#inTime("stop", this.#end);
    } catch (error) {
      this.#child.kill("SIGKILL");
      throw error;
    } finally {
      this.log.close();
    }
  }

  /** @template T @param {string} verb @param {Promise<T>} work @returns {Promise<T>} */
  #inTime(verb, work) {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(this.#error(`did not ${verb} within ${this.#timeout} ms`)),
        this.#timeout);
      work.then(resolve, reject).finally(() => clearTimeout(timer));
    });
  }

  /** @param {string} what */
  #error(what) {
    return new Error(`${this.#program} ${what}\n${this.log.read()}`.trimEnd());
  }
}

/**
 * Not by fetch(), which tests often replace, and which Jest's jsdom lacks.
 *
 * @param {string} url
 * @param {string} connectionString With TLS, it has the login and the authority to trust.
 * @param {number} timeout
 * @returns {Promise<{status: number | undefined, text: string}>}
 */
function post(url, connectionString, timeout) {
  return new Promise((resolve, reject) => {
    const auth = /^kurrentdb:\/\/([^?]*)@/.exec(connectionString)?.[1];
    const authority = /&tlsCaFile=(.*)/.exec(connectionString)?.[1];
    const settings = { method: "POST", agent: false, timeout, auth, ca: authority && fs.readFileSync(authority) };
    const request = (url.startsWith("https:") ? https : http).request(url, settings, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part) => (text += part));
      response.on("error", reject).on("end", () => resolve({ status: response.statusCode, text }));
    });
    request.on("timeout", () => request.destroy(new Error(`timed out after ${timeout} ms`)));
    request.on("error", reject).end();
  });
}

exports.startStore = startStore;
