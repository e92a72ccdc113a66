// A table that is sorted by the column whose head is pressed.

import { fill, h } from "../dom.js";

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(item: T) => string | number} by what it is sorted by
 * @property {(item: T) => any} cell
 * @property {string} [kind] a class of its cells; "number" begins with the greatest
 */

/**
 * @template T
 * @param {string} title what it is a table of
 * @param {Column<T>[]} columns
 * @param {number} first the one that it is sorted by at first
 */
export function table(title, columns, first) {
  const body = h("tbody");
  const heads = columns.map((column, i) => h("th", { scope: "col", class: column.kind },
    h("button", { type: "button", class: "sort", onclick: () => sort(i, i === by ? !isDown : column.kind !== undefined) }, column.title)));
  /** @type {T[]} */
  let items = [];
  let by = first, isDown = columns[first].kind !== undefined;

  function draw() {
    const { by: value } = columns[by];
    const order = (/** @type {T} */ a, /** @type {T} */ b) => {
      const x = value(a), y = value(b);
      return (typeof x === "string" ? x.localeCompare(String(y)) : x - Number(y)) * (isDown ? -1 : 1);
    };
    heads.forEach((head, i) => head.setAttribute("aria-sort", i !== by ? "none" : isDown ? "descending" : "ascending"));
    fill(body, [...items].sort(order).map((item) => h("tr", null, columns.map(({ title: head, cell, kind }) => h("td", { class: kind ?? "name", "data-head": head }, cell(item))))));
  }

  /** @param {number} column @param {boolean} down */
  function sort(column, down) {
    by = column;
    isDown = down;
    draw();
  }

  return {
    element: h("div", { class: "scroll", tabindex: "0", role: "region", "aria-label": title },
      h("table", { class: columns.length > 4 ? "sorted cards" : "sorted" }, h("thead", null, h("tr", null, heads)), body)),
    /** @param {T[]} shown */
    show(shown) {
      items = shown;
      draw();
    },
  };
}
