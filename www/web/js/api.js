// The node's HTTP API, as any client speaks it.

import * as session from "./session.js";

export const ATOM = "application/vnd.eventstore.atom+json";
export const EVENTS = "application/vnd.eventstore.events+json";

// The page lies in <base>/web/.
export const BASE = new URL("..", import.meta.url).pathname.replace(/web\/$/, "").replace(/\/$/, "");

export class ApiError extends Error {
  constructor(status, text) {
    super(text || `The node returned status ${status}.`);
    this.status = status;
  }
}

const EVERYONE = { login: "$insecure", name: "", groups: ["$admins"] };
let insecure = false;

/** Whether sign-in is off, which gives everyone all rights. */
export const isInsecure = () => insecure;

export async function detectInsecure() {
  const info = await json("/info").catch(() => null);
  insecure = info?.authentication?.type === "insecure";
}

export function user() {
  return insecure ? EVERYONE : session.current()?.user ?? null;
}

export function isIn(group) {
  return user() !== null && (user().groups ?? []).includes(group);
}

function basic(login, password) {
  const bytes = new TextEncoder().encode(`${login}:${password}`);
  return "Basic " + btoa(Array.from(bytes, (b) => String.fromCharCode(b)).join(""));
}

export function signIn(login, password) {
  return beginSession(basic(login, password));
}

/** @param {string} authorization @param {session.Grant} [grant] */
export async function beginSession(authorization, grant) {
  const answer = await send("/users/$current", { headers: { Authorization: authorization, Accept: "application/json" } });
  const { data } = await answer.json();
  session.keep({ authorization, grant, user: { login: data.loginName, name: data.fullName, groups: data.groups ?? [] } });
}

/**
 * Have the node trade a code or a refresh token for a token.
 * @param {string} provider @param {Record<string, string>} fields
 * @returns {Promise<[string, session.Grant]>}
 */
export async function redeem(provider, fields) {
  const answer = await send("/oauth/token", { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ provider, ...fields }) });
  const { token, expires_in: seconds, refresh_token: refreshToken } = await answer.json();
  const renewAt = Date.now() + 1000 * (seconds - Math.min(30, seconds / 2));
  return [`Bearer ${token}`, { provider, refreshToken: refreshToken || fields.refresh_token || "", renewAt }];
}

function dueGrant() {
  const grant = session.current()?.grant;
  return grant?.refreshToken && Date.now() >= grant.renewAt ? grant : undefined;
}

async function renewToken() {
  const grant = dueGrant();
  if (grant === undefined) return;
  try {
    const renewed = await redeem(grant.provider, { refresh_token: grant.refreshToken });
    if (session.current()?.grant === grant) session.change(...renewed);
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) grant.refreshToken = "";
    grant.renewAt = Date.now() + 5000;
  }
}

/** @type {Promise<unknown> | undefined} */
let renewal;

// A refresh token may be good only once, so requests and tabs take turns.
async function currentAuthorization() {
  if (dueGrant()) {
    renewal ??= (navigator.locks?.request("rill.renewal", renewToken) ?? renewToken()).finally(() => (renewal = undefined));
    await renewal;
  }
  return session.current()?.authorization;
}

// The same account with its new password.
export function reSign(password) {
  if (user()) session.change(basic(user().login, password));
}

// A request; what is not answered with 2xx becomes an ApiError with the
// node's own sentence.  credentials "omit", and a header that the node knows,
// keep the browser's password dialog away.
/** @param {string} path @param {{ method?: string, headers?: object, body?: string, signal?: AbortSignal }} [options] */
export async function send(path, { method = "GET", headers = {}, body, signal } = {}) {
  /** @type {Record<string, string>} */
  const all = { "X-Requested-With": "rill-web", ...headers };
  const authorization = all.Authorization || path.startsWith("/oauth/") ? undefined : await currentAuthorization();
  if (authorization) all.Authorization = authorization;
  let answer;
  try {
    answer = await fetch(BASE + path, { method, headers: all, body, signal, credentials: "omit", cache: "no-cache" });
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(0, "The node cannot be reached.");
  }
  if (answer.ok) return answer;
  const isExpired = answer.headers.get("WWW-Authenticate")?.includes("invalid_token");
  if (isExpired && authorization && authorization === session.current()?.authorization) session.expire();
  throw new ApiError(answer.status, (await answer.text()).trim().slice(0, 400));
}

export const streamPath = (name, ...rest) => ["/streams", encodeURIComponent(name), ...rest].join("/");

// A feed's link as a path of this node, wherever the feed says that it lies.
export function pathOf(uri) {
  const { pathname, search } = new URL(uri);
  return pathname.slice(Math.max(0, pathname.search(/\/(streams|indexes)\b/))) + search;
}

/** @param {string} path @param {{ signal?: AbortSignal }} [options] */
export async function feed(path, { signal } = {}) {
  const where = path + (path.includes("?") ? "&" : "?") + "embed=body";
  const answer = await send(where, { headers: { Accept: ATOM }, signal });
  // With kurrentdb_documents, a member without a value is null instead of missing.
  const document = JSON.parse(await answer.text(), (_, value) => value ?? undefined);
  document.link = Object.fromEntries(document.links.map((l) => [l.relation, pathOf(l.uri)]));
  return document;
}

/** @param {string} path @param {string} accept @param {AbortSignal} [signal] */
export async function text(path, accept, signal) {
  return (await send(path, { headers: { Accept: accept }, signal })).text();
}

/** @param {string} path @param {{ signal?: AbortSignal }} [options] @returns {Promise<any>} */
export async function json(path, { signal } = {}) {
  return (await send(path, { headers: { Accept: "application/json" }, signal })).json();
}

export async function command(method, path, body) {
  const options = { method, headers: { Accept: "application/json" } };
  if (body !== undefined) {
    options.headers["Content-Type"] = "application/json";
    options.body = JSON.stringify(body);
  }
  return send(path, options);
}

// One event.  data and metadata are texts, sent as they stand.
export async function append(stream, { type, id, data, metadata, expected }) {
  const members = [`"eventId":${JSON.stringify(id)}`, `"eventType":${JSON.stringify(type)}`, `"data":${data}`];
  if (metadata.trim() !== "") members.push(`"metadata":${metadata}`);
  const headers = { "Content-Type": EVENTS };
  if (expected !== "") headers["ES-ExpectedVersion"] = expected;
  return send(streamPath(stream), { method: "POST", headers, body: `[{${members.join(",")}}]` });
}

export async function writeMetadata(stream, document) {
  return send(streamPath(stream, "metadata"), {
    method: "POST",
    headers: { "Content-Type": "application/json", "ES-EventId": newId() },
    body: document,
  });
}

// crypto.randomUUID() is there on https and localhost only.
export function newId() {
  const b = crypto.getRandomValues(new Uint8Array(16));
  b[6] = (b[6] & 0x0f) | 0x40;
  b[8] = (b[8] & 0x3f) | 0x80;
  const hex = Array.from(b, (n) => n.toString(16).padStart(2, "0")).join("");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12})$/, "$1-$2-$3-$4-$5");
}
