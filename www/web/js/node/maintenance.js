// What operators have the node's agent do: scavenge, purge, back up.

import { json, send } from "../api.js";
import { confirmed, fill, h, notify } from "../dom.js";
import { purgePanel } from "./purge.js";
import { bytes } from "../widgets/size.js";
import { when } from "../widgets/time.js";

async function scavenge() {
  if (!(await confirmed("Scavenge the store?", "Deleted events, and those hidden by $maxCount, $maxAge or $tb, are permanently removed from the disk. Appends continue while it runs.", "Scavenge"))) return;
  try {
    await send("/admin/scavenge", { method: "POST" });
    notify("Scavenging has started. The agent's log will show how much space it freed.");
  } catch (error) {
    notify(error.message, "fault");
  }
}

function lastLine(last) {
  if (last === null) return "None yet.";
  const what = last.isIncrement ? "incremental" : "full";
  return last.error === null ? [when(last.endedAt), `, ${what}, ${bytes(last.bytes)}`]
    : [when(last.endedAt), ": ", h("span", { class: "fault" }, last.error)];
}

// The panel; look() brings it up to date and says whether a backup is made.
export function maintenance() {
  const folder = h("dd", { class: "mono" });
  const last = h("dd");
  const bar = h("progress", { "aria-label": "Backup", max: "1" });
  const said = h("span", { class: "dim" });
  const progress = h("p", { class: "progress", role: "status" }, bar, said);
  const buttons = [["Back up now", ""], ["Full backup", "?full=true"]].map(([name, query]) =>
    h("button", { type: "button", onclick: () => begin(query) }, name));
  const facts = h("dl", { class: "facts" }, h("dt", null, "Folder"), folder, h("dt", null, "Last backup"), last);
  const without = h("p", { class: "dim" }, "Set ", h("code", null, "backup_folder"), " in rill.json to start backups from this page.");
  const shipping = h("p");
  const purge = purgePanel();
  const element = h("section", { class: "card" }, h("h2", null, "Maintenance"),
    h("div", { class: "columns upkeep" },
      h("div", null, h("h3", null, "Backup"), shipping, without, facts, progress, h("div", { class: "actions" }, buttons)),
      h("div", null, h("h3", null, "Scavenging"), h("p", { class: "dim" }, "Removes deleted and expired events from the disk."),
        h("div", { class: "actions" }, h("button", { type: "button", onclick: scavenge }, "Scavenge…"))),
      purge.element));

  function show(state) {
    const { running, continuous } = state;
    shipping.hidden = !continuous;
    if (continuous) fill(shipping, "Continuous, to ", h("code", null, continuous.url),
      continuous.since === null ? ". The first snapshot is not complete." : [". Any moment since ", when(continuous.since), " can be restored."]);
    without.hidden = state.folder !== null;
    facts.hidden = state.folder === null;
    fill(folder, state.folder ?? "");
    fill(last, lastLine(state.last));
    for (const button of buttons) {
      button.hidden = state.folder === null;
      button.setAttribute("aria-disabled", running !== null);
    }
    progress.hidden = running === null;
    if (running === null) return;
    if (running.bytesExpected === null) bar.removeAttribute("value");
    // The size is an estimate, and a full bar would say that the backup is done.
    else bar.value = Math.min(0.95, running.bytes / Math.max(1, running.bytesExpected));
    fill(said, `${bytes(running.bytes)} copied`);
  }

  async function begin(query) {
    if (!progress.hidden) return;
    try {
      show(await (await send(`/admin/backup${query}`, { method: "POST" })).json());
      while (!progress.hidden && element.isConnected) {
        await new Promise((resolve) => setTimeout(resolve, 250));
        await look();
      }
    } catch (error) {
      notify(error.message, "fault");
    }
  }

  async function look() {
    show(await json("/admin/backup"));
  }

  return { element, look: () => Promise.all([look(), purge.refresh()]) };
}
