// Warns before text that was typed and not saved is lost.

import { confirmed } from "../dom.js";

let isUnsaved = () => false;

/** Whether the page that is shown has such text. */
export const hasUnsaved = () => isUnsaved();

/** For as long as a page is shown. @param {AbortSignal} signal the page's @param {() => boolean} test */
export function guard(signal, test) {
  if (!signal.aborted) isUnsaved = () => !signal.aborted && test();
}

/** The page is about to be left, and its text is saved or no longer needed. */
export function release() {
  isUnsaved = () => false;
}

/** Asks the user if there is something to lose. */
export async function mayLeave() {
  return !isUnsaved() || confirmed("Discard your changes?", "This page has changes that you have not saved.", "Discard changes", "Keep editing");
}

window.addEventListener("beforeunload", (event) => {
  if (isUnsaved()) event.preventDefault();
});
