/** Merges streams of entries that are each in key order. */
import type { EngineEntry } from './engine';

/** Entries in key order. No chunk is empty. */
export type Chunks = AsyncGenerator<readonly EngineEntry[]>;

/** Holds about one chunk for each stream, and ends the streams when it ends. */
export async function* mergeChunks(streams: readonly Chunks[]): Chunks {
  const heads = streams.map((stream) => ({ stream, rest: [] as readonly EngineEntry[] }));
  try {
    for (let live = heads; ;) {
      for (const head of live) {
        const next = head.rest.length === 0 ? await head.stream.next() : undefined;
        if (next?.done === false) head.rest = next.value;
      }
      live = live.filter(({ rest }) => rest.length > 0);
      // Each stream may still have entries above the end of its chunk.
      const [last] = live.map(({ rest }) => rest.at(-1) as EngineEntry).sort(byKey);
      if (last === undefined) return;
      const chunk = live.flatMap((head) => {
        const above = head.rest.findIndex((entry) => byKey(entry, last) > 0);
        const taken = above < 0 ? head.rest : head.rest.slice(0, above);
        head.rest = head.rest.slice(taken.length);
        return taken;
      });
      yield chunk.sort(byKey);
    }
  } finally {
    for (const stream of streams) await stream.return(undefined);
  }
}

function byKey(a: EngineEntry, b: EngineEntry): number {
  return Buffer.compare(a.key, b.key);
}
