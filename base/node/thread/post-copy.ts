/** Sends bytes through a message port. */
import type { Worker } from 'node:worker_threads';

/** The receiver gets a `Uint8Array` with a buffer of its own. A view would bring all behind it. */
export function postCopy(port: Pick<Worker, 'postMessage'>, bytes: Uint8Array): void {
  const copy = new Uint8Array(bytes);
  port.postMessage(copy, [copy.buffer]);
}
