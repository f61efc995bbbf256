/** Tells copies that work off a backlog from those that only renew their leases and locks. */
import type { Traffic } from '../traffic/traffic';

/** The result tells whether a copy has written a further key since its last call. */
export function followBacklog(
  sides: readonly Traffic[],
  copies: readonly string[],
): () => Promise<boolean> {
  const written = new Set<string>();
  const positions = new Map<Traffic, number>();
  return async () => {
    const before = written.size;
    for (const side of sides) {
      const locks = await side.holders();
      const position = positions.get(side) ?? (await side.position());
      const writes = await side.requests(position);
      positions.set(side, writes.at(-1)?.id ?? position);
      for (const { client, key, hasWritten } of writes) {
        const isWork = hasWritten && !locks.some((lock) => lock.isOwnKey(key));
        if (isWork && copies.includes(client)) written.add(key);
      }
    }
    return written.size > before;
  };
}
