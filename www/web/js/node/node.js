// The node and its cluster: roles, positions, how they move, clients, and upkeep.

import { activity } from "./activity.js";
import { isIn, json } from "../api.js";
import { hints, problems, warningList } from "./warnings.js";
import { clientList } from "./clients.js";
import { fill, h } from "../dom.js";
import { jobList } from "./jobs.js";
import { maintenance } from "./maintenance.js";
import { lagOf, memberTable, roleOf } from "./members.js";
import { metrics } from "./metrics.js";
import { bytes } from "../widgets/size.js";

const EVERY_MS = 2000;
const CONCERNS_EVERY = 10; // looks

function factList(info, get) {
  const list = [["Role", roleOf(info.state)], ["Version", info.rillVersion ?? "—"], ["Protocol", `${info.esVersion === info.dbVersion ? "KurrentDB" : "Event Store"} ${info.esVersion}`], ["Address", location.host]];
  if (get) {
    list.push(["Store", bytes(get("table_bytes"))], ["Log", bytes(get("log_bytes"))],
      ["Free disk space", bytes(get("disk_free_bytes"))],
      ["Memory", `${bytes(get("resident_memory_bytes"))} in ${get("processes")} processes`]);
  }
  return list.map(([name, value]) => [h("dt", null, name), h("dd", null, value)]);
}

export async function nodeView({ main, signal }) {
  document.title = "Node · Rill";
  const facts = h("dl", { class: "facts" });
  const members = memberTable();
  const figures = activity();
  const jobs = jobList();
  const attention = h("div", { role: "status" });
  const isOperator = isIn("$admins") || isIn("$ops");
  const clients = isOperator ? clientList() : null;
  const upkeep = isOperator ? maintenance() : null;
  let looks = 0;
  const links = [isOperator ? h("a", { class: "button", href: "#/node/log" }, "Recent log") : null,
    isIn("$admins") ? [h("a", { class: "button", href: "#/audit" }, "Audit log"), h("a", { class: "button", href: "#/node/settings" }, "Settings")] : null];
  fill(main, h("div", { class: "title" }, h("h1", null, "Node"), links), attention, jobs.element,
    h("div", { class: "node" }, h("section", { class: "card" }, h("h2", null, "This node"), facts), figures.element),
    h("section", { class: "card" }, h("h2", null, "Members"), members.element),
    clients?.element, upkeep?.element);

  async function attend() {
    const [{ list }, advice] = await Promise.all([problems(), hints()]), found = [...list, ...advice];
    fill(attention, found.length > 0 ? warningList(found) : null);
  }

  async function look() {
    const [info, gossip] = await Promise.all([json("/info"), json("/gossip"), clients?.refresh(), upkeep?.look(), looks++ % CONCERNS_EVERY === 0 ? attend() : null]);
    const scrape = metrics();
    await jobs.refresh(scrape);
    fill(facts, factList(info, await figures.refresh(gossip.members.length === 1 ? null : lagOf(gossip), scrape)));
    members.show(gossip);
  }

  await figures.remember();
  await look();
  (async () => {
    while (!signal.aborted) {
      await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
      if (signal.aborted) return;
      await look().catch((error) => fill(facts, h("dt", null, "Status"), h("dd", { class: "fault" }, error.message)));
    }
  })();
}
