// The first page: whether all is well, and where to look if it is not.

import { isIn, json, user } from "../api.js";
import { hints, problems, warningList } from "./warnings.js";
import { fill, h, onChange } from "../dom.js";
import { poll } from "../groups/groups.js";
import { jobList } from "./jobs.js";
import { metrics } from "./metrics.js";
import { activityPanel, diskPanel, groupsPanel, membersPanel, projectionsPanel, streamsPanel, switchCard } from "./panels.js";
import { present } from "./samples.js";

const HINTS_EVERY = 10; // refreshes
const TIMEOUT_MS = 8000;

/**
 * @typedef {import("./panels.js").Panel} Panel
 * @typedef {import("./panels.js").Health | "unknown" | "refused"} Outcome
 */

/** @type {Partial<Record<Outcome, [string, string]>>} */
const TAGS = { well: ["OK", "tag"], watch: ["Watch", "tag idle"], urgent: ["Attention", "tag warn"], unknown: ["Unknown", "tag warn"] };

/** One that cannot be read says so, and never shows what was true before. @param {Panel} panel */
function card({ title, href, refresh, body }) {
  const tag = h("span"), fault = h("p", { class: "dim note" });
  const element = h("section", { class: "card", "aria-label": title }, h("div", { class: "title small" }, h("h2", null, h("a", { href }, title)), tag), body, fault);

  /** @param {import("../api.js").ApiError} error @returns {Outcome} */
  function explain({ status, name, message }) {
    fill(fault, status === 401 ? (user() ? "Your account may not see this." : "Sign in to see this.") : name === "TimeoutError" ? "The node does not answer." : message);
    return status === 401 ? "refused" : "unknown";
  }

  return {
    title,
    element,
    /** @param {import("./panels.js").Sources} sources */
    async refresh(sources) {
      const outcome = await refresh(sources).catch(explain), [word, kind] = TAGS[outcome] ?? ["", ""];
      body.hidden = outcome === "refused" || outcome === "unknown";
      fault.hidden = !body.hidden;
      element.classList.toggle("urgent", outcome === "urgent");
      tag.className = kind;
      fill(tag, word);
      return outcome;
    },
  };
}

/**
 * @param {{ title: string, outcome: Outcome }[]} found @param {number | null} problemCount see problems()
 * @param {boolean} hasHints @returns {[string, string]} a sentence and its class
 */
function summary(found, problemCount, hasHints) {
  const named = (/** @type {Outcome} */ wanted) => found.filter(({ outcome }) => outcome === wanted).map(({ title }) => title.toLowerCase()).join(", ");
  if (found.every(({ outcome }) => outcome === "unknown")) return ["The node does not answer.", "urgent"];
  if (named("urgent") !== "") return [`Needs attention: ${named("urgent")}.`, "urgent"];
  if (named("unknown") !== "") return [`Could not be checked: ${named("unknown")}.`, "urgent"];
  if (problemCount) return [problemCount === 1 ? "1 problem needs attention." : `${problemCount} problems need attention.`, "urgent"];
  if (named("watch") !== "") return [`Worth watching: ${named("watch")}.`, "watch"];
  if (hasHints) return ["Running normally, but see below.", "watch"];
  return [named("refused") === "" && problemCount === 0 && isIn("$admins") ? "All is well." : "All is well in what you can see.", "well"];
}

/** @param {{ main: Element, signal: AbortSignal }} view */
export async function overviewView({ main, signal }) {
  document.title = "Overview · Rill";
  const upper = [activityPanel(), membersPanel(), diskPanel()].map(card), lower = [groupsPanel(), projectionsPanel(), streamsPanel()].map(card);
  const statusText = h("p", { role: "status" }), chores = h("div"), jobs = jobList(), switching = switchCard();
  const showSummary = onChange((/** @type {[string, string]} */ [sentence, kind]) => {
    statusText.className = `verdict ${kind}`;
    fill(statusText, sentence);
  });
  let refreshes = 0;
  /** @type {import("./warnings.js").Warning[]} */
  let advice = [];

  /** An unchanged list stays, so that a command can be selected and copied. @param {import("./warnings.js").Warning[]} list */
  function showChores(list) {
    const fresh = list.length > 0 ? warningList(list) : null;
    if (!fresh?.isEqualNode(chores.firstChild)) fill(chores, fresh);
  }

  async function refresh() {
    // A node that hangs must not go on looking well.
    const limit = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    const read = (/** @type {string} */ path) => json(path, { signal: limit });
    const scrape = metrics(limit);
    const sources = { read, gossip: read("/gossip"), now: present(scrape) };
    const [found, { count, list }, isSwitchUnwell] = await Promise.all([Promise.all([...upper, ...lower].map(async (each) => ({ title: each.title, outcome: await each.refresh(sources) }))),
      problems(limit), switching.refresh(scrape, read), jobs.refresh(scrape), refreshes++ % HINTS_EVERY === 0 && hints(limit).then((now) => { advice = now; })]);
    showChores([...list, ...advice]);
    showSummary(summary(found, count, advice.length > 0 || isSwitchUnwell));
    return found;
  }

  fill(main, h("div", { class: "title" }, h("h1", null, "Overview"), statusText), chores, switching.element, jobs.element,
    h("div", { class: "overview" }, upper.map((each) => each.element), lower.map((each) => each.element)),
    user() ? null : h("p", { class: "dim center" }, "Only what is public is shown. ", h("a", { href: "#/sign-in" }, "Sign in"), " to see the rest."));
  // Where sign-in is required, even the streams are refused, and the refusal is the page.
  if ((await refresh()).at(-1)?.outcome === "refused") await json("/streams?count=1", { signal });
  poll(signal, async () => {
    await refresh();
  });
}
