/** Reads all pages of an object's history. */
import type { ObjectHistory } from '../../apiserver/control';
import type { CallOptions, ControlCalls } from './client';

/** Every retained revision with its diff, oldest first. */
export async function fetchHistory(
  client: ControlCalls,
  options: CallOptions,
): Promise<ObjectHistory> {
  const read = (before?: number): Promise<ObjectHistory> => {
    const query = { ...options.query, diff: true, limit: 1000, before };
    return client.call('GET', 'history', { ...options, query });
  };
  let history = await read();
  while (history.next !== undefined) {
    const older = await read(history.next);
    history = { ...older, items: [...older.items, ...history.items] };
  }
  return history;
}
