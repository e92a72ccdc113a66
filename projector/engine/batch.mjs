// Requests that go to a sandbox in one message, whose format sandbox.mjs describes.
//
// One event wakes all projections of fromAll(), and their requests are mostly the same text, which is sent once.

const HEAD = 8; // bytes
const ENTRY = 12;
/** Of texts beside the first.  What the sandbox has no time for is sent again. */
const MAX_BYTES = 64 << 10;
const MAX_COMPARED = 4; // of the latest texts, with a new one

export class Batch {
  /** @type {{ realm: number, start: number, length: number }[]} */
  #entries = [];
  /** @type {{ text: Buffer, start: number }[]} */
  #texts = [];
  #bytes = 0;

  /** @param {number} realm @param {Buffer} text @returns {boolean} false: there is no room; the first always fits */
  add(realm, text) {
    let start = this.#texts.slice(-MAX_COMPARED).find((other) => other.text.length === text.length && other.text.equals(text))?.start;
    if (start === undefined) {
      start = this.#bytes;
      if (this.#texts.length > 0 && start + text.length > this.#texts[0].text.length + MAX_BYTES) return false;
      this.#texts.push({ text, start });
      this.#bytes += text.length;
    }
    this.#entries.push({ realm, start, length: text.length });
    return true;
  }

  /** @returns {Buffer} */
  print() {
    const textsAt = HEAD + ENTRY * this.#entries.length;
    const message = Buffer.allocUnsafe(textsAt + this.#bytes);
    let at = message.writeUInt32LE(message.length - HEAD);
    at = message.writeUInt32LE(this.#entries.length, at);
    for (const { realm, start, length } of this.#entries) {
      at = message.writeUInt32LE(realm, at);
      at = message.writeUInt32LE(start, at);
      at = message.writeUInt32LE(length, at);
    }
    for (const { text, start } of this.#texts) text.copy(message, textsAt + start);
    return message;
  }
}
