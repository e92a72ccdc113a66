// The editor for a projection's source: CodeMirror, which is only loaded when a page needs it.

import { fill, h } from "../dom.js";
import { excerpt } from "../widgets/viewer.js";

const CODEMIRROR = "../../vendor/codemirror6.js";
const MAX_MESSAGE = 1000; // characters

// The colours are those of rill.css, so they follow light and dark.
const THEME = {
  "&": { backgroundColor: "var(--back)", color: "var(--ink)", fontSize: ".9em", maxHeight: "70vh" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.55", overflow: "auto" },
  ".cm-content, .cm-gutter": { minHeight: "var(--editor-height)" },
  ".cm-content": { caretColor: "var(--ink)", padding: ".45rem 0" },
  ".cm-line": { padding: "0 .6rem" },
  ".cm-gutters": { backgroundColor: "var(--card)", color: "var(--dim)", borderColor: "var(--line)" },
  ".cm-lineNumbers .cm-gutterElement": { padding: "0 .5rem", minWidth: "2.4rem" },
  ".cm-specialChar": { color: "var(--warn)" },
  "&.cm-focused .cm-matchingBracket": { backgroundColor: "var(--accent-soft)", outline: "1px solid var(--accent)" },
  "&.cm-focused .cm-nonmatchingBracket": { backgroundColor: "var(--warn-soft)", outline: "1px solid var(--warn)" },
  ".cm-faulty": { backgroundColor: "var(--warn-soft)", boxShadow: "inset 3px 0 var(--warn)" },
};

/** The line that an error message names. @param {string} message @returns {number | null} */
function lineOf(message) {
  const [, line] = /\bLine (\d+)\b/.exec(message) ?? [];
  return line === undefined ? null : Number(line);
}

/** @param {any} cm */
function colours({ HighlightStyle, syntaxHighlighting, tags }) {
  return syntaxHighlighting(HighlightStyle.define([
    { tag: tags.keyword, color: "var(--keyword)" },
    { tag: [tags.string, tags.regexp], color: "var(--string)" },
    { tag: [tags.number, tags.bool, tags.null], color: "var(--number)" },
    { tag: [tags.function(tags.variableName), tags.function(tags.propertyName), tags.definition(tags.propertyName)], color: "var(--name)" },
    { tag: tags.comment, color: "var(--dim)", fontStyle: "italic" },
  ]));
}

/** The highlight of a line with an error, which moves with the line.  The effect has its offset, or null. @param {any} cm */
function errorMark({ Decoration, EditorView, StateEffect, StateField }) {
  const effect = StateEffect.define(), line = Decoration.line({ class: "cm-faulty" });
  const field = StateField.define({
    create: () => Decoration.none,
    update(/** @type {any} */ marks, /** @type {any} */ change) {
      const set = change.effects.find((/** @type {any} */ e) => e.is(effect));
      if (set === undefined) return marks.map(change.changes);
      return set.value === null ? Decoration.none : Decoration.set(line.range(set.value));
    },
    provide: (/** @type {any} */ own) => EditorView.decorations.from(own),
  });
  return { effect, field };
}

/**
 * Typing over a selection.  Left to itself, Chromium keeps the old text's colour in an
 * inline style, and reports a violation of the Content-Security-Policy.
 * @param {InputEvent} event @param {any} view
 */
function typeOver({ inputType, data }, view) {
  if (inputType !== "insertText" || data === null || view.state.readOnly || view.state.selection.main.empty) return false;
  view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
  return true;
}

/** Tab is not bound, so it moves the focus as everywhere else. @param {any} cm @param {string} label @param {boolean} isFixed */
function extensions(cm, label, isFixed) {
  return [cm.lineNumbers(), cm.EditorView.lineWrapping, cm.highlightSpecialChars(), cm.history(), cm.indentOnInput(), cm.bracketMatching(),
    cm.javascriptLanguage, colours(cm), cm.EditorView.theme(THEME), cm.keymap.of([...cm.defaultKeymap, ...cm.historyKeymap]),
    cm.EditorView.domEventHandlers({ beforeinput: typeOver }), cm.EditorState.readOnly.of(isFixed), cm.EditorView.contentAttributes.of({ "aria-label": label, tabindex: "0" })];
}

/** @param {string} label @param {string} source @param {boolean} isFixed it can only be read */
export async function editor(label, source, isFixed) {
  const cm = await import(CODEMIRROR);
  const box = h("div", { class: isFixed ? "editor fixed" : "editor" }), fault = h("p", { class: "fault", role: "alert" });
  // In a shadow root CodeMirror constructs its style sheet.  In the document it would add
  // a <style> element, which the Content-Security-Policy forbids.
  const root = box.attachShadow({ mode: "open" });
  const mark = errorMark(cm);
  const view = new cm.EditorView({ root, parent: root, doc: source, extensions: [extensions(cm, label, isFixed), mark.field] });

  /** Mark the line that a message names, and no other. @param {string} message */
  function markLine(message) {
    const number = lineOf(message) ?? 0, { doc } = view.state;
    const line = number >= 1 && number <= doc.lines ? doc.line(number) : null;
    view.dispatch({ effects: mark.effect.of(line?.from ?? null) });
    return line;
  }

  /** Mark that line, and put the cursor there. @param {string} message */
  function goToLine(message) {
    const line = markLine(message);
    if (line === null) return;
    const anchor = line.to - line.text.trimStart().length;
    view.focus();
    view.dispatch({ selection: { anchor }, effects: cm.EditorView.scrollIntoView(anchor, { y: "nearest", yMargin: 80 }) });
  }

  return {
    element: h("div", null, box, fault),
    /** @returns {string} */
    get source() {
      return view.state.doc.toString();
    },
    markLine,
    goToLine,
    /** Show an error, and go to its line if it has one. @param {string} message */
    showError(message) {
      fill(fault, excerpt(message, MAX_MESSAGE));
      goToLine(message);
    },
    clearError() {
      fill(fault);
      markLine("");
    },
    close: () => view.destroy(),
  };
}

/** @typedef {Awaited<ReturnType<typeof editor>>} Editor */
