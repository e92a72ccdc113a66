// Recognizes the projector's own node by the tls section of rill.json.
//
// Its certificate need not name the address at which it is reached.  So a server is trusted if it has the key of the
// certificate in that section.  Otherwise, as when that file cannot be read, it needs a chain to ca_file (without one,
// to the default roots), and the name of the host that was asked or of the node's url.

import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { readFileSync, readdirSync, statSync } from "node:fs";
import https from "node:https";
import { join, resolve } from "node:path";
import tls from "node:tls";

const MAX_FILE_BYTES = 4 << 20;
const PKCS12_MS = 10000;
const PEM = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
// A process of its own, since older files need ciphers that can only be turned on at the start.
const PRINT_PKCS12 = `
  const secureContext = tls.createSecureContext({ pfx: fs.readFileSync(0), passphrase: process.env.PASSWORD });
  new tls.TLSSocket(null, { secureContext }).getX509Certificate().toString()`;

/** @typedef {{ certificate_file: string, password_file?: string, ca_file?: string }} Section */

/** @template T @param {() => T} read @returns {T | undefined} */
function attempt(read) {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** @param {string} path @returns {Buffer} empty if it cannot be read */
function readSmall(path) {
  const status = attempt(() => statSync(path));
  return (status?.isFile() && status.size <= MAX_FILE_BYTES && attempt(() => readFileSync(path))) || Buffer.alloc(0);
}

/** @param {Buffer} bytes PEM or DER @returns {X509Certificate[]} */
function certificatesIn(bytes) {
  const blocks = [...bytes.toString("latin1").replaceAll("\0", "").match(PEM) ?? [bytes]];
  return blocks.flatMap((block) => attempt(() => new X509Certificate(block)) ?? []);
}

/** @param {Buffer} input @param {string} password @returns {X509Certificate[]} */
function certificatesInPkcs12(input, password) {
  const print = (/** @type {string[]} */ ...flags) => attempt(() => execFileSync(process.execPath,
    [...flags, "--print", PRINT_PKCS12], { input, env: { PASSWORD: password }, stdio: "pipe", timeout: PKCS12_MS }));
  const pem = input.length > 0 && (print() ?? print("--openssl-legacy-provider"));
  return pem ? certificatesIn(pem) : [];
}

/** @param {string} path a file or a folder @returns {string[]} */
function rootsIn(path) {
  const names = attempt(() => readdirSync(path))?.filter((name) => /\.(crt|cert|cer|pem|der)$/i.test(name));
  return (names?.map((name) => join(path, name)) ?? [path]).flatMap((file) => certificatesIn(readSmall(file))).map(String);
}

export class Trust {
  #section;
  #folder;
  #host;
  /** @type {{ bytes: Buffer, password: string, certificates: X509Certificate[] } | undefined} */
  #file;
  /** @type {import("node:crypto").KeyObject | undefined} the node serves it for a while after the file was replaced */
  #lastKey;
  /** @type {tls.SecureContext | undefined} with the roots, which are read only when they are needed */
  #context;

  /** @param {Section} section @param {string} folder of rill.json @param {string} url the node's setting */
  constructor(section, folder, url) {
    this.#section = section;
    this.#folder = folder;
    this.#host = new URL(url).hostname.replace(/[[\]]/g, "");
    if (this.#certificates().length === 0) this.#loadRoots();
  }

  /** An agent that sends nothing to any other server. @param {https.AgentOptions} options */
  agent(options) {
    return Object.assign(new https.Agent(options), { createConnection: this.#connect.bind(this) });
  }

  /** @param {tls.ConnectionOptions} options */
  #connect({ host = "", port, servername }) {
    const socket = tls.connect({ host, port, servername, secureContext: this.#context, rejectUnauthorized: false,
      checkServerIdentity: (_, peer) => tls.checkServerIdentity(this.#host, peer) && tls.checkServerIdentity(host, peer) });
    // This is the moment at which rejectUnauthorized would act, before any of the request is written.
    return socket.setNoDelay().once("secureConnect", () => {
      if (this.#hasOwnKey(socket) || (this.#context && socket.authorized)) return;
      socket.destroy(new Error(`its certificate is not that in ${this.#section.certificate_file}`
        + ` (${socket.authorizationError ?? "not yet checked against the roots"})`));
      this.#loadRoots();
    });
  }

  #loadRoots() {
    const path = this.#section.ca_file;
    this.#context = tls.createSecureContext(path ? { ca: rootsIn(resolve(this.#folder, path)) } : {});
  }

  /** @param {tls.TLSSocket} socket */
  #hasOwnKey(socket) {
    const key = attempt(() => new X509Certificate(socket.getPeerCertificate().raw).publicKey);
    const has = key && (this.#lastKey?.equals(key) || this.#certificates().some((own) => own.publicKey.equals(key)));
    if (has) this.#lastKey = key;
    return has;
  }

  #certificates() {
    const { certificate_file: path, password_file: passwordPath } = this.#section;
    const bytes = readSmall(resolve(this.#folder, path));
    const password = passwordPath
      ? readSmall(resolve(this.#folder, passwordPath)).toString().replace(/^\uFEFF/, "").split(/\r?\n/)[0]
      : process.env.RILL_TLS_PASSWORD ?? "";
    if (!this.#file?.bytes.equals(bytes) || this.#file.password !== password) {
      const found = certificatesIn(bytes);
      this.#file = { bytes, password, certificates: found.length > 0 ? found : certificatesInPkcs12(bytes, password) };
    }
    return this.#file.certificates;
  }
}
