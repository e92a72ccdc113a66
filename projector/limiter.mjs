// A limit on work that runs at once, of which no one owner gets all.

/** Without the account's version (fcgi/auth/projection_owner.h), which its user could change by setting a password.
 * @param {string | null} owner */
const identityOf = (owner) => owner?.replace(/^\$account;\d+;/, "") ?? "";

export class Limiter {
  #limits;
  /** The identity behind each running job. @type {string[]} */
  #running = [];
  /** @type {Set<{ identity: string, begin: () => void }>} */
  #waiting = new Set();

  /** @param {{ perOwner: number, total: number, maxWaiting?: number, timeoutMs?: number }} limits maxWaiting: for each owner */
  constructor(limits) {
    this.#limits = limits;
  }

  /** @param {string | null} owner
   * @returns {Promise<(() => void) | null>} to be called when the work is over; null: too many wait, or it took too long */
  acquire(owner) {
    const identity = identityOf(owner);
    const { maxWaiting, timeoutMs } = this.#limits;
    return new Promise((resolve) => {
      if ([...this.#waiting].filter((other) => other.identity === identity).length === maxWaiting) return resolve(null);
      const begin = () => {
        clearTimeout(timer);
        resolve(() => this.#release(identity));
      };
      const waiter = { identity, begin };
      const timer = timeoutMs && setTimeout(() => {
        this.#waiting.delete(waiter);
        resolve(null);
      }, timeoutMs);
      this.#waiting.add(waiter);
      this.#admit();
    });
  }

  /** @param {string} identity */
  #release(identity) {
    this.#running.splice(this.#running.indexOf(identity), 1);
    this.#admit();
  }

  #admit() {
    for (const waiter of this.#waiting) {
      if (this.#running.length === this.#limits.total) return;
      if (this.#running.filter((identity) => identity === waiter.identity).length === this.#limits.perOwner) continue;
      this.#waiting.delete(waiter);
      this.#running.push(waiter.identity);
      waiter.begin();
    }
  }
}
