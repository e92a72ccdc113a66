// The limits of a projection that can be configured.

/**
 * @typedef {{ executionTimeout: number, compilationTimeout: number, maxStateSize: number }} Limits
 *   timeouts: milliseconds of CPU time, for one call of a handler and for the source's top level; maxStateSize:
 *   characters of JSON
 */

export const MAX_LIMIT = 2 ** 31 - 1;

/** Stored projections depend on these: they must never change. @type {Limits} */
const EVENT_STORE_4 = { executionTimeout: 3000, compilationTimeout: 3000, maxStateSize: 15 << 20 };

/** Of the other dialects.  The command line replaces them before any projection runs. @type {Limits} */
export const defaultLimits = { ...EVENT_STORE_4, maxStateSize: 16 << 20 };

/** @param {unknown} value @returns {value is number} */
export const isLimit = (value) => typeof value === "number" && Number.isInteger(value) && value > 0 && value <= MAX_LIMIT;

/**
 * @param {import("./engine.mjs").Dialect} dialect
 * @param {unknown} executionTimeout the projection's own setting, which counts if it is valid @returns {Limits}
 */
export function limitsOf(dialect, executionTimeout) {
  const limits = dialect === "eventstore4" ? EVENT_STORE_4 : defaultLimits;
  return isLimit(executionTimeout) ? { ...limits, executionTimeout } : limits;
}
