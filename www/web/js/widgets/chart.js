// A line over a time axis.  Pointing at it, or the arrow keys, shows the value at that time.

import { fill, h, svg } from "../dom.js";

const WIDTH = 240, HEIGHT = 56;
// Seconds between the axis's labels: the first that gives three at most.
const STEPS = [2, 5, 10, 15, 30, 60, 120, 180, 300, 600, 900, 1200, 1800, 3600, 7200, 10800, 21600, 28800, 43200];

/** @typedef {{ time: number, value: number | null }} Point time in seconds; null: nothing happened that could be measured */

/** @param {number} time @param {boolean} withSeconds */
function clock(time, withSeconds) {
  return new Date(time * 1000).toLocaleTimeString(undefined, { hour: "2-digit", minute: "2-digit", second: withSeconds ? "2-digit" : undefined, hourCycle: "h23" });
}

/** Labels at round local times. @param {number} from @param {number} to */
function ticks(from, to) {
  const span = to - from, step = STEPS.find((s) => span / s <= (s < 60 ? 2 : 3)) ?? 86400;
  const zone = new Date(to * 1000).getTimezoneOffset() * 60;
  const found = [];
  for (let time = Math.ceil((from - zone) / step) * step + zone; time <= to; time += step) {
    const part = (time - from) / span, label = h("span", null, clock(time, step < 60));
    label.style.setProperty("--at", `${100 * part}%`);
    found.push(label);
  }
  return found;
}

/** The stretches between gaps.  A value holds since the point before it. @param {Point[]} points @param {number} from */
function runs(points, from) {
  /** @type {Point[][]} */
  const found = [];
  points.forEach((point, i) => {
    if (point.value === null) return;
    if (i === 0 || points[i - 1].value === null) found.push([{ ...point, time: points[i - 1]?.time ?? from }]);
    found[found.length - 1].push(point);
  });
  return found;
}

/** A line, and the area below it. @param {number[][]} corners */
function shapes(corners) {
  const pairs = corners.map((corner) => corner.map((n) => n.toFixed(1))), line = pairs.join(" ");
  return [svg("polygon", { class: "area", points: `${pairs[0][0]},${HEIGHT} ${line} ${pairs[pairs.length - 1][0]},${HEIGHT}` }),
    svg("polyline", { class: "stroke", fill: "none", points: line })];
}

/** @param {Point[]} points @param {number} time @returns {number} the index of the nearest */
function nearest(points, time) {
  return points.reduce((best, p, i) => (Math.abs(p.time - time) < Math.abs(points[best].time - time) ? i : best), 0);
}

/** @param {string} title @param {(value: number) => string} say with its unit */
export function chart(title, say) {
  const picture = svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" });
  const axis = h("div", { class: "axis" }), tip = h("span", { class: "tip" }), cursor = h("div", { class: "cursor" }, tip);
  const element = h("div", { class: "chart", role: "slider", tabindex: "0", "aria-label": `${title} over time`, "aria-valuemin": "0", "aria-valuenow": "0", "aria-valuetext": "no data yet" },
    picture, cursor, axis);
  /** @type {Point[]} */
  let points = [];
  let from = 0, span = 1, top = 0, chosen = 0;
  const x = (/** @type {number} */ time) => (time - from) / span;
  const y = (/** @type {number} */ value) => (HEIGHT - 1 - (value / (top || 1)) * (HEIGHT - 4)) / HEIGHT;

  /** Put the cursor on the point nearest to a time, or some points further. @param {number} time @param {number} [steps] */
  function choose(time, steps = 0) {
    if (points.length === 0) return;
    const i = Math.max(0, Math.min(points.length - 1, nearest(points, time) + steps)), { value } = points[i];
    const said = value === null ? "no data" : say(value), at = clock(points[i].time, span < 7200);
    chosen = points[i].time;
    fill(tip, h("strong", null, said), ` at ${at}`);
    cursor.style.setProperty("--at", `${100 * x(chosen)}%`);
    cursor.style.setProperty("--level", `${100 * y(value ?? 0)}%`);
    element.setAttribute("aria-valuemax", String(points.length - 1));
    element.setAttribute("aria-valuenow", String(i));
    element.setAttribute("aria-valuetext", `${said} at ${at}`);
  }

  for (const type of /** @type {const} */ (["pointerdown", "pointermove"])) {
    element.addEventListener(type, ({ clientX }) => {
      const { left, width } = element.getBoundingClientRect();
      choose(from + (span * (clientX - left)) / width);
    });
  }
  element.addEventListener("keydown", (event) => {
    const steps = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, Home: -Infinity, End: Infinity }[event.key];
    if (steps === undefined) return;
    event.preventDefault();
    choose(chosen, steps);
  });

  return {
    element,
    /** @param {Point[]} shown in order, one at least @param {number} start the time where the axis begins @returns {number} the peak */
    show(shown, start) {
      const end = shown[shown.length - 1].time;
      [points, from, span, top] = [shown, start, Math.max(1, end - start), Math.max(0, ...shown.map((p) => p.value ?? 0))];
      fill(picture, runs(shown, from).map((run) => shapes(run.map((p) => [x(p.time) * WIDTH, y(p.value ?? 0) * HEIGHT]))));
      fill(axis, ticks(from, from + span));
      choose(element.matches(":hover, :focus") ? chosen : end);
      return top;
    },
  };
}
