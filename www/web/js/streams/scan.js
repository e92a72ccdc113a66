// A search that takes many requests: shows its progress, and can be stopped.

import { fill, h } from "../dom.js";

/**
 * @typedef {object} Search
 * @property {(signal: AbortSignal) => Promise<void>} step one request; one that fails changes nothing
 * @property {() => boolean} isDone
 * @property {() => string} progress
 */

/** Starts at once. @param {Search} search @param {AbortSignal} signal of the page */
export function scan({ step, isDone, progress }, signal) {
  const statusText = h("span", { role: "status" }), button = h("button", { type: "button", onclick: () => (running ? running.abort() : run()) });
  /** @type {AbortController | null} */
  let running = null;

  async function run() {
    const own = new AbortController();
    let fault = "";
    running = own;
    fill(button, "Stop");
    try {
      while (!isDone()) {
        fill(statusText, `${progress()}…`);
        await step(own.signal);
      }
    } catch (error) {
      fault = own.signal.aborted ? "Stopped." : /** @type {Error} */ (error).message;
    }
    running = null;
    fill(statusText, `${progress()}. ${fault}`.trim());
    fill(button, "Continue");
    button.hidden = isDone();
  }

  signal.addEventListener("abort", () => running?.abort());
  if (!signal.aborted) run();
  return h("p", { class: "scan" }, statusText, button);
}
