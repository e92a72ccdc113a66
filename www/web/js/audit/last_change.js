// Who has last changed a thing, for the foot of its page.

import { address } from "../address.js";
import { isIn } from "../api.js";
import { fill, h, onChange } from "../dom.js";
import { when } from "../widgets/time.js";
import { newestPath, readRecords } from "./records.js";
import { ACTIONS, sentence } from "./sentences.js";

const INTERVAL_MS = 3000;
const NO_CHANGES = ["SignInFailed", "MoreSignInsFailed", "ConnectorTested"];

/**
 * Empty for who cannot read the log, and if its newest few thousand records have no such change.
 * @param {string} topic of sentences.js @param {Record<string, string>} subject the members that name the thing, its own name first
 * @param {AbortSignal} signal
 */
export function lastChange(topic, subject, signal) {
  const element = h("p", { class: "last-change dim", hidden: true });
  const path = newestPath(1, { type: Object.keys(ACTIONS[topic]).filter((action) => !NO_CHANGES.includes(action)).map((action) => `$${action}`).join(),
    where: Object.entries(subject).map(([name, value]) => `/${name}=${value}`) });
  const show = onChange((/** @type {import("./sentences.js").AuditRecord} */ record) =>
    fill(element, "Last recorded change, ", when(record.time), ": ", sentence(record), " ",
      h("a", { href: address(["audit"], { subject: Object.values(subject)[0] }) }, "Audit log")));

  // The page works without this, so a failure only leaves it empty.
  async function refresh() {
    const [record] = await readRecords(path, signal).then(({ records }) => records, () => []);
    if (record !== undefined) show(record);
    element.hidden = record === undefined;
  }

  if (!isIn("$admins") || signal.aborted) return element;
  const timer = setInterval(() => (element.isConnected ? document.hidden || refresh() : clearInterval(timer)), INTERVAL_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
  refresh();
  return element;
}
