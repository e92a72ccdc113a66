// A group's rate and backlog over the last hour, as the node has sampled them.

import { fill, h } from "../dom.js";
import { graph, number } from "../widgets/graph.js";
import { groupPath, reason } from "./groups.js";
import { past, rate, size } from "../node/samples.js";

/** @param {string} stream @param {string} group @param {AbortSignal} signal */
export function trendCard(stream, group, signal) {
  const waiting = { of: size("backlog"), ...graph("Backlog", number, "messages") };
  const graphs = [waiting, { of: rate("delivered"), ...graph("Delivered", number, "/s") }];
  const note = h("small", { class: "dim" });

  /** @param {import("../node/samples.js").Sample[]} samples two at least @param {number} backlog */
  function draw(samples, backlog) {
    for (const each of graphs) {
      const points = samples.slice(1).map((sample, i) => ({ time: sample.time, value: each.of(samples[i], sample) }));
      each.show(points, samples[0].time, each === waiting ? backlog : points[points.length - 1].value);
    }
  }

  return {
    element: h("section", { class: "card trend" }, h("div", { class: "title small" }, h("h2", null, "Last hour"), note), h("div", { class: "graphs" }, graphs.map((g) => g.element))),
    /** Never fails: the rest of the page works without a history. @param {number} backlog right now */
    refresh: (backlog) => past(groupPath(stream, group, "history"), signal).then((samples) => {
      fill(note, samples.length < 2 && "No history yet. The node takes a sample every 10 seconds.");
      if (samples.length > 1) draw(samples, backlog);
    }, (error) => fill(note, reason(error))),
  };
}
