// Who has signed in.  It is kept by each tab for itself, until that is closed; a new
// tab asks those that are open.  So nothing is ever written to the disk, and it is
// gone with the last tab.

const STORAGE_KEY = "rill.session";
const TIMEOUT_MS = 120;

/**
 * @typedef {{ login: string, name: string, groups: string[] }} User
 * @typedef {{ provider: string, refreshToken: string, renewAt: number }} Grant what a session with a token needs to go on
 * @typedef {{ authorization: string, user: User, grant?: Grant }} Session
 * @typedef {{ is: "question" } | { is: "answer" | "change", session: Session } | { is: "end", login: string }} Message
 */

/** @type {Session | null} */
let session = JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "null");
/** @type {BroadcastChannel | null} */
let others = null;
let hasChanged = () => {};

export const current = () => session;

/** In this tab. @param {Session | null} value */
export function keep(value) {
  session = value;
  if (value === null) sessionStorage.removeItem(STORAGE_KEY);
  else sessionStorage.setItem(STORAGE_KEY, JSON.stringify(value));
}

/** @param {Message} message */
function broadcast(message) {
  others?.postMessage(message);
}

/** The same account with other credentials: its other tabs go on as well. @param {string} authorization @param {Grant} [grant] */
export function change(authorization, grant) {
  if (session === null) return;
  keep({ ...session, authorization, grant });
  broadcast({ is: "change", session });
}

/** In all tabs of the account. */
export function end() {
  if (session !== null) broadcast({ is: "end", login: session.user.login });
  keep(null);
}

/** The node no longer accepts its token. */
export function expire() {
  end();
  hasChanged();
}

/** @param {Message} message */
function receive(message) {
  const login = session?.user.login;
  if (message.is === "question" && session !== null) broadcast({ is: "answer", session });
  if (message.is === "change" && login === message.session.user.login) keep(message.session);
  if (message.is === "end" && login === message.login) {
    keep(null);
    hasChanged();
  }
}

/**
 * Ask the other tabs, and answer them from now on.  Whoever else has pages at this
 * origin could ask, too: so only a node that has it for itself does this.
 * @param {string} base the path where the node lies @param {() => void} changed somebody has signed out elsewhere
 */
export async function share(base, changed) {
  hasChanged = changed;
  if (base !== "" || !("BroadcastChannel" in window)) return;
  const channel = new BroadcastChannel(STORAGE_KEY);
  others = channel;
  channel.addEventListener("message", ({ data }) => receive(data));
  if (session !== null) return;
  await new Promise((resolve) => {
    channel.addEventListener("message", ({ data }) => {
      if (data.is !== "answer" || session !== null) return;
      keep(data.session);
      resolve(undefined);
    });
    broadcast({ is: "question" });
    setTimeout(resolve, TIMEOUT_MS);
  });
}
