/** Keeps `process.nextTick` fast, which Node.js calls seven times for each HTTP/2 request. */
import { executionAsyncResource } from 'node:async_hooks';

const kept: object[] = [];

/**
 * Keeps one entry of the queue of ticks alive. Otherwise a full collection can free V8's hidden
 * class of these entries, and every later call takes six times as long. Loading a bundle causes
 * such a collection, so this must come first.
 */
export function keepNextTickFast(): void {
  process.nextTick(() => kept.push(executionAsyncResource()));
}
