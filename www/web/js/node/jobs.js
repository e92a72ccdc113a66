// The node's long jobs: how far each is, and the time left.

import { fill, h } from "../dom.js";

/** By the names of store/process/job_progress.h. */
const TITLES = {
  move: "Moving in",
  copy: "Copying the store",
  scavenge: "Scavenging",
  purge: "Purging",
  verify: "Verifying",
  backup: "Backing up",
  index: "Building indexes and tags",
  convert: "Converting the store",
};

/** @param {number} seconds */
function duration(seconds) {
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** @param {import("./metrics.js").Metrics} metrics @param {[string, string]} job */
function line({ get, has }, [kind, title]) {
  const ratio = get(`job_progress_ratio{${kind}}`), left = `job_remaining_seconds{${kind}}`;
  return h("p", { class: "progress" }, h("strong", null, title), h("progress", { "aria-label": title, max: "1", value: String(ratio) }),
    h("span", { class: "dim" }, `${Math.floor(ratio * 100)}%${has(left) ? `, about ${duration(get(left))} left` : ""}`));
}

/** A card that is there only while a job runs. */
export function jobList() {
  const element = h("div");
  return {
    element,
    /** @param {Promise<import("./metrics.js").Metrics>} scrape if it fails, no job is shown */
    async refresh(scrape) {
      const lines = await scrape.then((metrics) => Object.entries(TITLES)
        .filter(([kind]) => metrics.has(`job_progress_ratio{${kind}}`)).map((job) => line(metrics, job)), () => []);
      fill(element, lines.length > 0 ? h("section", { class: "card jobs", "aria-label": "In progress" }, h("h2", null, "In progress"), lines) : null);
    },
  };
}
