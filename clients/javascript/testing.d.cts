// Generated from testing.cjs by `make lint`. Do not edit.
/**
 * The message of each error ends with the node's log.
 */
export type TemporaryStore = {
    /**
     * For KurrentDB's gRPC clients.
     */
    connectionString: string;
    /**
     * For HTTP, and for Rill's own client.
     */
    url: string;
    /**
     * HOST:PORT for TCP clients, with the options "--tcp", "0".
     */
    tcp: string | null;
    /**
     * The store's folder.
     */
    data: string;
    pid: number;
    /**
     * Makes the store as new. It keeps its address, so clients
     * can be used again. Close subscriptions first: one that reconnects resumes at its old position,
     * and skips events.
     */
    reset: () => Promise<void>;
    /**
     * What the node has logged since its start, or since the last reset
     * began.
     */
    log: () => string;
    /**
     * Stops the store, which removes its files. A second call does
     * nothing.
     */
    stop: () => Promise<void>;
};
/**
 * @typedef {object} TemporaryStore The message of each error ends with the node's log.
 * @property {string} connectionString For KurrentDB's gRPC clients.
 * @property {string} url For HTTP, and for Rill's own client.
 * @property {string | null} tcp HOST:PORT for TCP clients, with the options "--tcp", "0".
 * @property {string} data The store's folder.
 * @property {number} pid
 * @property {() => Promise<void>} reset Makes the store as new. It keeps its address, so clients
 *   can be used again. Close subscriptions first: one that reconnects resumes at its old position,
 *   and skips events.
 * @property {() => string} log What the node has logged since its start, or since the last reset
 *   began.
 * @property {() => Promise<void>} stop Stops the store, which removes its files. A second call does
 *   nothing.
 */
/**
 * Starts an empty store on a free port, and resolves once it takes appends.
 *
 * The store does not keep this process alive. It and its files go with stop(), or with this
 * process, however that ends. Call stop() if the runner uses one process for many test files, as
 * Jest does. The program is $RILL_PROGRAM, or else the one in this package, or else `rill` on the
 * PATH.
 *
 * Every client has full access, unless "--dev" is among the options. Then the store requires TLS
 * and sign-in. connectionString names its authority and signs in as admin. So does reset(), which
 * fails if a test has changed admin's password, or while wrong ones have admin throttled.
 *
 * @param {object} [settings]
 * @param {string[]} [settings.options] Further arguments of rill, such as ["--tcp", "0"].
 * @param {number} [settings.timeout] The milliseconds that the start, a reset or the stop may take.
 * @returns {Promise<TemporaryStore>}
 */
export function startStore({ options, timeout }?: {
    options?: string[] | undefined;
    timeout?: number | undefined;
}): Promise<TemporaryStore>;
