// The node's figures as lines: they begin with what it remembers.

import { h } from "../dom.js";
import { graph, number } from "../widgets/graph.js";
import { mean, past, present, rate, size } from "./samples.js";
import { bytes } from "../widgets/size.js";

/** @typedef {import("./samples.js").Sample} Sample */

const RANGES = [["600", "10 minutes"], ["3600", "hour"], ["86400", "24 hours"]];

/** @type {[string, string, (value: number) => string, (a: Sample, b: Sample) => number | null][]} */
const GRAPHS = [
  ["Requests", "/s", number, rate("requests")],
  ["Appends", "/s", number, rate("appends")],
  ["Events written", "/s", number, rate("events")],
  ["Failed requests", "/s", number, rate("failures")],
  ["Read latency", "ms", number, mean("timedReads", "readMicroseconds")],
  ["Append latency", "ms", number, mean("timedAppends", "appendMicroseconds")],
  ["Store and log", "", bytes, size("tableBytes", "logBytes")],
  ["Free disk space", "", bytes, size("diskFreeBytes")],
  ["Replication lag", "events", number, size("behind")],
];

/** Of samples that stand closer than the others, the newest is left. @param {Sample[]} samples @param {number} step */
function thin(samples, step) {
  return samples.filter((s, i) => i === samples.length - 1 || i === 0 || Math.floor(s.time / step) !== Math.floor(samples[i + 1].time / step));
}

export function activity() {
  const graphs = GRAPHS.map(([title, unit, format, of]) => ({ of, ...graph(title, format, unit) }));
  const refused = h("p", { class: "dim", hidden: true }, "Only members of $ops and $admins can see this node's statistics.");
  const range = h("select", { "aria-label": "Time range", onchange: () => remember() }, RANGES.map(([value, name]) => h("option", { value, selected: value === "3600" }, `Last ${name}`)));
  const box = h("div", { class: "graphs" }, graphs.map((g) => g.element));
  /** @type {Sample[]} */
  let samples = [];

  function draw() {
    const seconds = Number(range.value), newest = samples[samples.length - 1].time;
    samples = thin(samples.filter((s) => s.time >= newest - seconds), seconds / 120);
    for (const { of, show } of graphs) {
      const points = samples.slice(1).map((sample, i) => ({ time: sample.time, value: of(samples[i], sample) }));
      const { value } = points[points.length - 1];
      // What holds for two seconds is no part of a line of whole minutes.
      if (points.length > 2 && newest - points[points.length - 2].time < seconds / 240) points.pop();
      show(points, samples[0].time, value);
    }
  }

  async function remember() {
    const now = samples.at(-1);
    samples = await past(`/stats/history?seconds=${range.value}`).catch(() => []);
    if (now) samples.push(now);
    if (samples.length > 1) draw();
  }

  return {
    element: h("section", { class: "card" }, h("div", { class: "title small" }, h("h2", null, "Activity"), range), refused, box),
    remember,
    /**
     * What /metrics says; undefined: it is not for everybody.
     * @param {number | null} behind events that the master has and this node lacks; null: the node is alone
     * @param {Promise<import("./metrics.js").Metrics>} scrape
     */
    async refresh(behind, scrape) {
      graphs[GRAPHS.length - 2].element.hidden = behind !== null;
      graphs[GRAPHS.length - 1].element.hidden = behind === null;
      const now = await present(scrape).catch((error) => {
        if (error.status !== 401) throw error;
      });
      box.hidden = range.hidden = now === undefined;
      refused.hidden = now !== undefined;
      if (now === undefined) return undefined;
      samples.push({ ...now.sample, behind: behind ?? 0 });
      if (samples.length > 1) draw();
      return now.get;
    },
  };
}
