// What a projection has computed so far: its state and result, of one partition at a time.

import { json, text } from "../api.js";
import { field, fill, h } from "../dom.js";
import { viewer } from "../widgets/viewer.js";

/**
 * @typedef {{ byStreams?: boolean, byCustomPartitions?: boolean, options: Record<string, any> }} Definition
 *   what a source says of itself
 */

/** @param {string} name @param {...string} rest */
export const path = (name, ...rest) => ["/projection", encodeURIComponent(name), ...rest].join("/");

/** @param {string} name @param {AbortSignal} signal */
export function computedCard(name, signal) {
  const body = h("div");
  const names = h("datalist", { id: "partitions" });
  const partition = h("input", { list: "partitions", spellcheck: "false", autocomplete: "off", oninput: choose });
  const choice = field("Partition", partition);
  /** @type {Definition} */
  let definition = { options: {} };
  let hasChosen = false;
  let before = "";

  /** @returns {Promise<string[]>} */
  async function suggest() {
    const { partitions } = await json(`${path(name, "partitions")}?prefix=${encodeURIComponent(partition.value)}`, { signal });
    fill(names, partitions.map((/** @type {string} */ value) => h("option", { value })));
    return partitions;
  }

  function choose() {
    hasChosen = true;
    // What cannot be read now is asked for again soon.
    Promise.all([suggest(), refresh()]).catch(() => {});
  }

  /** @param {string} what state or result */
  const read = (what) => text(`${path(name, what)}?partition=${encodeURIComponent(partition.value)}`, "application/json");

  /** @param {string} state @param {string | null} result null: there are none */
  function show(state, result) {
    const { scrollTop = 0 } = body.querySelector("pre") ?? {};
    const how = { isWhole: body.querySelector(".whole") !== null };
    fill(body, state === "" ? h("p", { class: "empty" }, partition.value === "" ? "No state yet." : "This partition has no state.") : viewer(state, how),
      result === null ? null : [h("h3", { class: "next" }, "Result"), result === "" ? h("p", { class: "dim" }, "No result.") : viewer(result, how)]);
    body.querySelector("pre")?.scrollTo(0, scrollTop);
  }

  async function refresh() {
    if (!choice.hidden && !hasChosen && partition.value === "" && !definition.options.biState) partition.value = (await suggest())[0] ?? "";
    const requested = partition.value;
    const state = await read("state"), result = definition.options.definesStateTransform ? await read("result") : null;
    // Meanwhile somebody may have chosen another; and what is the same keeps its place.
    if (requested !== partition.value || JSON.stringify([requested, state, result]) === before) return;
    before = JSON.stringify([requested, state, result]);
    show(state, result);
  }

  return {
    element: h("section", { class: "card" }, h("h2", null, "State"), names, choice, body),
    refresh,
    /** The source is this one from now on. @param {Definition} changed */
    define(changed) {
      definition = changed;
      choice.hidden = !definition.byStreams && !definition.byCustomPartitions;
      if (choice.hidden) partition.value = "";
    },
  };
}
