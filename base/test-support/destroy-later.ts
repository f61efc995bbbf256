/** Ends a test's HTTP/2 client safely. */
import { setImmediate as nextTurn } from 'node:timers/promises';

/**
 * A test that has awaited a response goes on inside nghttp2's read callback. Destroying a session
 * or stream there can corrupt the heap: see `http/connection.ts`.
 */
export async function destroyLater(client: { destroy(): unknown }): Promise<void> {
  await nextTurn();
  client.destroy();
}
