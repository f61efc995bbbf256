/** Merges streams of entries that are each in key order. */
import { keyAfter } from '../../base/encoding/bytes';
import { countBelow } from '../../store/key-range';

interface Keyed {
  readonly key: Uint8Array;
}

/** Entries in key order. No chunk is empty. */
export type Chunks<Entry> = AsyncGenerator<readonly Entry[]>;

/** Holds about one chunk for each stream, and ends the streams when it ends. */
export async function* mergeChunks<Entry extends Keyed>(
  streams: readonly Chunks<Entry>[],
): Chunks<Entry> {
  const heads = streams.map((stream) => ({ stream, rest: [] as readonly Entry[] }));
  try {
    for (let live = heads; ;) {
      for (const head of live) {
        const next = head.rest.length === 0 ? await head.stream.next() : undefined;
        if (next?.done === false) head.rest = next.value;
      }
      live = live.filter(({ rest }) => rest.length > 0);
      // Each stream may still have entries above the end of its chunk.
      const [last] = live.map(({ rest }) => rest.at(-1) as Entry).sort(byKey);
      if (last === undefined) return;
      const parts: (readonly Entry[])[] = [];
      for (const head of live) {
        const count = countBelow(head.rest, keyAfter(last.key), ({ key }) => key);
        if (count === 0) continue;
        parts.push(head.rest.slice(0, count));
        head.rest = head.rest.slice(count);
      }
      const chunk = parts.flat();
      yield parts.length === 1 ? chunk : chunk.sort(byKey);
    }
  } finally {
    for (const stream of streams) await stream.return(undefined);
  }
}

function byKey(a: Keyed, b: Keyed): number {
  return Buffer.compare(a.key, b.key);
}
