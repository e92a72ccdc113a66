// A chart with a title, the newest value and the peak.

import { chart } from "./chart.js";
import { fill, h } from "../dom.js";

/** @param {number} value */
export const number = (value) => value.toLocaleString(undefined, { maximumFractionDigits: value < 10 ? 1 : 0 });

/**
 * @param {string} title
 * @param {(value: number) => string} format
 * @param {string} unit
 */
export function graph(title, format, unit) {
  const drawn = chart(title, (value) => `${format(value)} ${unit}`.trim());
  const now = h("strong", null, "—"), peak = h("span", { class: "peak" });
  const element = h("figure", { class: "graph" }, h("figcaption", null, h("span", { class: "dim" }, title), " ", h("span", { class: "now" }, now, " ", h("small", { class: "dim" }, unit)), " ", peak),
    drawn.element);

  return {
    element,
    /** @param {import("./chart.js").Point[]} points in order @param {number} from the time where it begins @param {number | null} newest in words */
    show(points, from, newest) {
      const top = Math.max(drawn.show(points, from), newest ?? 0);
      fill(now, newest === null ? "—" : format(newest));
      fill(peak, top > 0 && unit !== "" ? `peak ${format(top)}` : "");
    },
  };
}
