// Times: how long ago, or on demand the date and the time of day.  The browser remembers which.

import { h } from "../dom.js";

const STORAGE_KEY = "rill.times";
const INTERVAL_MS = 10000;

const areAbsolute = () => localStorage.getItem(STORAGE_KEY) === "absolute";

/** @param {Date} time */
function relative(time) {
  const seconds = (Date.now() - time.getTime()) / 1000;
  if (seconds < 5) return "just now";
  if (seconds < 60) return `${Math.floor(seconds)} s ago`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min ago`;
  if (seconds < 86400) return `${Math.floor(seconds / 3600)} h ago`;
  if (seconds < 7 * 86400) return `${Math.floor(seconds / 86400)} d ago`;
  return time.toLocaleDateString(undefined, { dateStyle: "medium" });
}

/** As ISO 8601 has it, but in the browser's time zone and without naming that. @param {Date} time */
export const localTime = (time) => new Date(time.getTime() - time.getTimezoneOffset() * 60000).toISOString().slice(0, -1);

/** @param {Date} time */
const format = (time) => (areAbsolute() ? localTime(time).replace("T", " ") : relative(time));

/** The time as the node gave it is the title. @param {string} iso */
export function when(iso) {
  const time = new Date(iso);
  if (Number.isNaN(time.getTime()) || time.getUTCFullYear() < 2) return h("span", { class: "dim" }, "—");
  return h("time", { datetime: iso, title: iso }, format(time));
}

/** Keep all times of the page up to date, in the form that the button chooses. @param {HTMLElement} button */
export function watchTimes(button) {
  function refresh() {
    button.setAttribute("aria-pressed", String(areAbsolute()));
    for (const time of document.querySelectorAll("time")) {
      const text = format(new Date(time.dateTime));
      if (time.textContent !== text) time.textContent = text;
    }
  }
  button.title = `Show dates and times (${Intl.DateTimeFormat().resolvedOptions().timeZone}) instead of how long ago`;
  button.addEventListener("click", () => {
    if (areAbsolute()) localStorage.removeItem(STORAGE_KEY);
    else localStorage.setItem(STORAGE_KEY, "absolute");
    refresh();
  });
  window.addEventListener("storage", refresh);
  setInterval(refresh, INTERVAL_MS);
  refresh();
}
