/** Reads all pages of an object's history. */
import type { ObjectHistory } from '../../apiserver/control';
import { Authors } from './authors';
import type { CallOptions, ControlCalls } from './client';

/** Every retained revision with its diff, oldest first. `peers` are all the API servers. */
export async function fetchHistory(
  client: ControlCalls,
  options: CallOptions,
  peers: readonly ControlCalls[] = [],
): Promise<ObjectHistory> {
  const authors = new Authors(peers);
  const read = async (before?: number): Promise<ObjectHistory> => {
    const query = { ...options.query, diff: true, limit: 1000, before };
    const page = await client.call<ObjectHistory>('GET', 'history', { ...options, query });
    return { ...page, items: await authors.complete(client, page.items) };
  };
  let history = await read();
  while (history.next !== undefined) {
    const older = await read(history.next);
    history = { ...older, items: [...older.items, ...history.items] };
  }
  return history;
}
