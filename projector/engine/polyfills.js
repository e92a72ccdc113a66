// The standard functions that KurrentDB's interpreter (Jint 4.0.3) has and Node.js 18
// lacks.  Each is added only where it is missing.  They follow ECMA-262, but do not check
// the type of this, or expect it to change or to have its methods replaced.
//
// Like projection_api.js this is a script in the source's realm, so it runs for every projection.
// Debian 12's core-js is older than most of these functions.
(function () {
  "use strict";

  const { Array, BigInt, DataView, Map, Math, Number, Object, Promise, RangeError, Set, Symbol, SyntaxError, TypeError,
    Uint8Array } = globalThis;

  /** @template T @param {T} target @param {Record<string, Function> & ThisType<T>} methods */
  function provide(target, methods) {
    for (const [name, value] of Object.entries(methods))
      if (!Object.hasOwn(Object(target), name)) Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }

  /** @param {unknown} value @param {string} type @param {string} what */
  function expectType(value, type, what) {
    if (typeof value !== type) throw new TypeError(`${what} must be a ${type}`);
  }

  /* Grouping. */

  /** @typedef {(item: unknown, index: number) => any} KeyOf */

  /** @param {Iterable<unknown>} items @param {KeyOf} keyOf @param {(key: any) => unknown[]} groupOf */
  function group(items, keyOf, groupOf) {
    expectType(keyOf, "function", "the second argument of groupBy()");
    let index = 0;
    for (const item of items) groupOf(keyOf(item, index++)).push(item);
  }

  provide(Object, {
    /** @param {Iterable<unknown>} items @param {KeyOf} keyOf */
    groupBy(items, keyOf) {
      const groups = Object.create(null);
      group(items, keyOf, (key) => (groups[key] ??= []));
      return groups;
    },
  });

  provide(Map, {
    /** @param {Iterable<unknown>} items @param {KeyOf} keyOf */
    groupBy(items, keyOf) {
      const groups = new Map();
      group(items, keyOf, (key) => groups.get(key) ?? groups.set(key, []).get(key));
      return groups;
    },
  });

  /* Sets.  Which of the two is walked decides the order of the result. */

  /** @typedef {{ size: number, has: (value: unknown) => boolean, keys: () => Iterator<unknown> }} SetLike */

  /** @param {SetLike} other */
  function setOf(other) {
    const size = Math.trunc(other.size);
    if (Number.isNaN(size)) throw new TypeError("the argument must be a set, or have size, has() and keys()");
    if (size < 0) throw new RangeError("the size of a set cannot be negative");
    const { has, keys } = other;
    expectType(has, "function", "has");
    expectType(keys, "function", "keys");
    return { size, has: (/** @type {unknown} */ value) => has.call(other, value), [Symbol.iterator]: () => keys.call(other) };
  }

  /** @param {Iterable<unknown>} values @param {Pick<SetLike, "has">} set @param {boolean} isMember of each of them */
  function allAre(values, set, isMember) {
    for (const value of values) if (!set.has(value) === isMember) return false;
    return true;
  }

  provide(Set.prototype, {
    /** @param {SetLike} given */
    union(given) {
      return new Set([...this, ...setOf(given)]);
    },
    /** @param {SetLike} given */
    intersection(given) {
      const other = setOf(given);
      const [smaller, larger] = this.size <= other.size ? [this, other] : [other, this];
      return new Set([...smaller].filter((value) => larger.has(value)));
    },
    /** @param {SetLike} given */
    difference(given) {
      const other = setOf(given);
      const result = new Set(this);
      for (const value of this.size <= other.size ? [...this].filter(other.has) : other) result.delete(value);
      return result;
    },
    /** @param {SetLike} given */
    symmetricDifference(given) {
      const result = new Set(this);
      for (const value of setOf(given))
        if (this.has(value)) result.delete(value);
        else result.add(value);
      return result;
    },
    /** @param {SetLike} given */
    isSubsetOf(given) {
      const other = setOf(given);
      return this.size <= other.size && allAre(this, other, true);
    },
    /** @param {SetLike} given */
    isSupersetOf(given) {
      const other = setOf(given);
      return this.size >= other.size && allAre(other, this, true);
    },
    /** @param {SetLike} given */
    isDisjointFrom(given) {
      const other = setOf(given);
      return this.size <= other.size ? allAre(this, other, false) : allAre(other, this, false);
    },
  });

  /* Changed copies of arrays. */

  /** @param {any} prototype @param {(array: any) => any[]} copy */
  function provideCopying(prototype, copy) {
    provide(prototype, {
      toReversed() {
        return copy(this).reverse();
      },
      /** @param {(a: unknown, b: unknown) => number} [compare] */
      toSorted(compare) {
        return copy(this).sort(compare);
      },
      /** @param {number} index @param {unknown} value */
      with(index, value) {
        const result = copy(this);
        const at = Math.trunc(index) || 0;
        if (at < -result.length || at >= result.length) throw new RangeError(`Invalid index: ${index}`);
        result[at < 0 ? at + result.length : at] = value;
        return result;
      },
    });
  }

  provideCopying(Array.prototype, (array) => Array.from(array));
  provideCopying(Object.getPrototypeOf(Uint8Array.prototype), (array) => array.slice());
  provide(Array.prototype, {
    /** @param {[start: number, count: number, ...items: unknown[]]} change */
    toSpliced(...change) {
      const result = Array.from(this);
      result.splice(...change);
      return result;
    },
  });

  /* Strings.  With the flag u, a range of surrogates matches only those without a partner. */

  provide(String.prototype, {
    isWellFormed() {
      return !/[\ud800-\udfff]/u.test(`${this}`);
    },
    toWellFormed() {
      return `${this}`.replace(/[\ud800-\udfff]/gu, "\ufffd");
    },
  });

  /* Promises. */

  provide(Promise, {
    withResolvers() {
      let settlers = {};
      const promise = new this((resolve, reject) => (settlers = { resolve, reject }));
      return { promise, ...settlers };
    },
    /** @param {Function} work @param {unknown[]} given */
    try(work, ...given) {
      return new this((resolve) => resolve(work(...given)));
    },
  });

  /* Numbers. */

  /** A finite number, exactly, in units of Number.MIN_VALUE. @param {number} value @param {DataView} scratch of 8 bytes */
  function toUnits(value, scratch) {
    scratch.setFloat64(0, Math.abs(value));
    const bits = scratch.getBigUint64(0);
    const exponent = bits >> 52n;
    const units = exponent === 0n ? bits : (BigInt.asUintN(52, bits) | (1n << 52n)) << (exponent - 1n);
    return value < 0 ? -units : units;
  }

  /** The nearest number. @param {bigint} units @returns {number} */
  function fromUnits(units) {
    if (units < 0n) return -fromUnits(-units);
    // Number() rounds the first 64 bits; the last of them stands for all that follow.
    const dropped = Math.max(0, units.toString(2).length - 64);
    const kept = Number((units >> BigInt(dropped)) | (BigInt.asUintN(dropped, units) === 0n ? 0n : 1n));
    const half = dropped >> 1;
    return kept * Number.MIN_VALUE * Number(1n << BigInt(half)) * Number(1n << BigInt(dropped - half));
  }

  /** The 16 bits of the nearest half-precision number. @param {number} value */
  function toFloat16(value) {
    if (Number.isNaN(value)) return 0x7e00;
    const sign = value < 0 || Object.is(value, -0) ? 0x8000 : 0;
    const units = Math.min(Math.abs(value), 2 ** 16) * 2 ** 24;
    const shift = Math.max(0, 31 - Math.clz32(units / 1024));
    // Adding 2 ** 52 rounds to a whole number, and ties to an even one.
    return sign | ((shift << 10) + (units / (1 << shift) + 2 ** 52 - 2 ** 52));
  }

  /** @param {number} bits */
  function fromFloat16(bits) {
    const [sign, exponent, fraction] = [bits & 0x8000 ? -1 : 1, (bits >> 10) & 31, bits & 1023];
    if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
    return (sign * (exponent === 0 ? fraction : (1024 + fraction) * (1 << (exponent - 1)))) / 2 ** 24;
  }

  provide(Math, {
    f16round: (/** @type {number} */ value) => fromFloat16(toFloat16(+value)),
    /** @param {Iterable<number>} values */
    sumPrecise(values) {
      const scratch = new DataView(new ArrayBuffer(8));
      let units = 0n;
      let rest = -0; // infinities, NaN, and the sign of a zero
      for (const value of values) {
        expectType(value, "number", "each value of sumPrecise()");
        const isOrdinary = Number.isFinite(value) && value !== 0;
        if (isOrdinary) units += toUnits(value, scratch);
        rest += isOrdinary ? 0 : value;
      }
      return rest === 0 && units !== 0n ? fromUnits(units) : rest;
    },
  });

  provide(DataView.prototype, {
    /** @param {number} offset */
    getFloat16(offset, isLittleEndian = false) {
      return fromFloat16(this.getUint16(offset, isLittleEndian));
    },
    /** @param {number} offset @param {number} value */
    setFloat16(offset, value, isLittleEndian = false) {
      this.setUint16(offset, toFloat16(+value), isLittleEndian);
    },
  });

  /* Bytes as text. */

  /** @typedef {{ alphabet?: string, lastChunkHandling?: string, omitPadding?: boolean }} Base64Options */
  /** @typedef {{ read: number, written: number }} Decoded characters and bytes */

  /** @param {Base64Options} options */
  function digitsOf({ alphabet = "base64" }) {
    if (alphabet !== "base64" && alphabet !== "base64url") throw new TypeError("alphabet must be base64 or base64url");
    return `ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789${alphabet === "base64" ? "+/" : "-_"}`;
  }

  /** Whether the last, short group of Base64 is decoded.  Throws if it is invalid.
   * @param {{ count: number, bits: number }} chunk @param {string} padding all that follows it @param {string} handling */
  function takesLastChunk({ count, bits }, padding, handling) {
    if (count === 0 && padding === "") return true;
    if (handling === "stop-before-partial" && (padding === "" || (count === 2 && padding === "="))) return false;
    const isPadded = padding === "=".repeat(4 - count);
    const isValid = handling === "strict" ? isPadded && bits % (1 << (8 * (4 - count))) === 0 : isPadded || padding === "";
    if (count < 2 || !isValid) throw new SyntaxError("the Base64 text does not end correctly");
    return true;
  }

  /** As many groups as fit. @param {Uint8Array} bytes @param {string} text @param {Base64Options} options @returns {Decoded} */
  function decodeBase64(bytes, text, options) {
    expectType(text, "string", "Base64 text");
    const digits = digitsOf(options);
    const { lastChunkHandling = "loose" } = options;
    if (!["loose", "strict", "stop-before-partial"].includes(lastChunkHandling))
      throw new TypeError("lastChunkHandling must be loose, strict or stop-before-partial");
    const done = { read: 0, written: 0 };
    const chunk = { count: 0, bits: 0 };
    const store = (/** @type {number} */ end) => {
      for (let i = 1; i < chunk.count; i++) bytes[done.written++] = chunk.bits >> (24 - 8 * i);
      chunk.count = chunk.bits = 0;
      done.read = end;
    };
    let at = 0;
    for (; at < text.length && text[at] !== "=" && done.written < bytes.length; at++) {
      if (" \t\n\f\r".includes(text[at])) continue;
      const value = digits.indexOf(text[at]);
      if (value < 0) throw new SyntaxError(`character ${at} is not Base64`);
      if (done.written + chunk.count > bytes.length) return done;
      chunk.bits |= value << (18 - 6 * chunk.count++);
      if (chunk.count === 4) store(at + 1);
    }
    if (done.written < bytes.length && takesLastChunk(chunk, text.slice(at).replace(/[ \t\n\f\r]/g, ""), lastChunkHandling))
      store(text.length);
    return done;
  }

  /** As many bytes as fit. @param {Uint8Array} bytes @param {string} text @returns {Decoded} */
  function decodeHex(bytes, text) {
    expectType(text, "string", "hexadecimal text");
    if (text.length % 2 !== 0) throw new SyntaxError("hexadecimal text must have an even length");
    const written = Math.min(bytes.length, text.length / 2);
    for (let i = 0; i < written; i++) {
      const pair = text.slice(2 * i, 2 * i + 2);
      if (/[^0-9a-f]/i.test(pair)) throw new SyntaxError(`byte ${i} is not hexadecimal`);
      bytes[i] = Number.parseInt(pair, 16);
    }
    return { read: 2 * written, written };
  }

  provide(Uint8Array, {
    /** @param {string} text @param {Base64Options} options */
    fromBase64(text, options = {}) {
      const bytes = new Uint8Array(text.length);
      return bytes.slice(0, decodeBase64(bytes, text, options).written);
    },
    /** @param {string} text */
    fromHex(text) {
      const bytes = new Uint8Array(text.length >> 1);
      decodeHex(bytes, text);
      return bytes;
    },
  });

  provide(Uint8Array.prototype, {
    /** @param {string} text @param {Base64Options} options */
    setFromBase64(text, options = {}) {
      return decodeBase64(this, text, options);
    },
    /** @param {string} text */
    setFromHex(text) {
      return decodeHex(this, text);
    },
    /** @param {Base64Options} options */
    toBase64(options = {}) {
      const digits = digitsOf(options);
      const padding = options.omitPadding ? "" : "=";
      let text = "";
      for (let at = 0; at < this.length; at += 3) {
        const bits = (this[at] << 16) | (this[at + 1] << 8) | this[at + 2];
        for (let i = 0; i < 4; i++) text += at + i <= this.length ? digits[(bits >> (18 - 6 * i)) & 63] : padding;
      }
      return text;
    },
    toHex() {
      return Array.from(this, (byte) => byte.toString(16).padStart(2, "0")).join("");
    },
  });
})();
