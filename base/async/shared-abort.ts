/** Abort controllers whose signal is shared by concurrent operations. */
import { setMaxListeners } from 'node:events';

/**
 * Node warns of a leak above 10 listeners, which the workers of one controller or the webhooks of
 * one request exceed. A real leak still reaches this limit.
 */
const LISTENERS_MAX = 1_000;

/** A reason for routine aborts: without one, each `abort()` captures a stack trace. */
export const ABORTED: Error = new DOMException('This operation was aborted', 'AbortError');

/** Returns an `AbortController` whose signal may have many listeners at once. */
export function sharedAbortController(): AbortController {
  const controller = new AbortController();
  setMaxListeners(LISTENERS_MAX, controller.signal);
  return controller;
}
