// The tag rules in $settings.  A new event there replaces the whole document, so
// its other members are written again, exactly as they stand.

import { append, feed, newId, send, streamPath } from "../api.js";
import { isJson, members } from "../widgets/json.js";

export const SETTINGS = "$settings";
const RULES = "$tagRules";
const MAX_TRIES = 5;

/** @typedef {{ tag: string, from: string, category?: string, type?: string, in?: string }} Rule */

/** The newest event; number -1: there is none. @returns {Promise<{ number: number, type: string, text: string }>} */
async function newest() {
  const page = await feed(streamPath(SETTINGS, "head", "backward", 1)).catch((error) => {
    if (error.status !== 404) throw error;
    return { entries: [] };
  });
  if (page.entries.length === 0) return { number: -1, type: "settings", text: "{}" };
  const [{ eventNumber, eventType }] = page.entries;
  const response = await send(streamPath(SETTINGS, eventNumber), { headers: { Accept: "application/octet-stream" } });
  return { number: eventNumber, type: eventType, text: await response.text() };
}

/** @param {string} text @returns {Rule[] | undefined} */
const rulesIn = (text) => (isJson(text) ? JSON.parse(text)?.[RULES] : undefined);

/** @param {string} text @param {Rule[]} rules */
function withRules(text, rules) {
  if (!isJson(text) || !text.trimStart().startsWith("{")) throw new Error(`The newest event in ${SETTINGS} is not a JSON object. Correct that first.`);
  const all = Object.entries({ ...members(text), [RULES]: JSON.stringify(rules) });
  return `{${all.map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(",")}}`;
}

/** Starts over if someone else changes the settings meanwhile. @param {(rules: Rule[]) => Rule[]} change */
async function changeRules(change) {
  for (let tries = 1; ; tries++) {
    const { number, type, text } = await newest();
    const before = rulesIn(text) ?? [], after = change(before);
    if (after.length === before.length) return;
    try {
      await append(SETTINGS, { type, id: newId(), data: withRules(text, after), metadata: "", expected: String(number) });
      return;
    } catch (error) {
      if (tries === MAX_TRIES || (await newest()).number === number) throw error;
    }
  }
}

/** The same text for rules that are the same. @param {Rule} rule */
export const keyOf = (rule) => JSON.stringify([rule.tag, rule.from, rule.category ?? "", rule.type ?? "", rule.in ?? "data"]);

/** @param {Rule} rule */
export const addRule = (rule) => changeRules((rules) => (rules.some((r) => keyOf(r) === keyOf(rule)) ? rules : [...rules, rule]));

/** @param {Rule} rule */
export const removeRule = (rule) => changeRules((rules) => rules.filter((r) => keyOf(r) !== keyOf(rule)));

/** Whether this document would remove the rules by not mentioning them. @param {string} text */
export async function dropsRules(text) {
  return rulesIn(text) === undefined && (rulesIn((await newest()).text) ?? []).length > 0;
}
