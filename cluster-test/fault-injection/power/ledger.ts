/**
 * What the clients of a power-cut trial know, and whether a linearizable read agrees with it.
 *
 * Each batch of keys is written once and deleted at most once. A request without a response may
 * take effect at any later time, or never. Once a response or a read has shown its effect, every
 * later read must show it too.
 */

/** A key as a read returns it. */
export interface Stored {
  readonly key: string;
  readonly value: string;
  /** The revision of the write that stored the value. Applying a write twice changes it. */
  readonly revision: number;
}

/** The keys `prefix0`, `prefix1` and so on, which one atomic write sets to the same value. */
export interface Batch {
  /** Ends with a slash. */
  readonly prefix: string;
  readonly count: number;
  readonly value: string;
}

interface Request {
  /** When its effect became known. */
  knownAt: number;
}

interface Write extends Request {
  readonly batch: Batch;
  revision?: number;
  deletion?: Request;
}

/** The keys of a batch. */
export function keysOf({ prefix, count }: Batch): readonly string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Each method notes that a request is sent, and returns what to call with its response. */
export class Ledger {
  acknowledged = 0;
  reads = 0;
  readonly #writes = new Map<string, Write>();
  #time = 0;

  put(batch: Batch): (revision: number) => void {
    const write: Write = { batch, knownAt: Infinity };
    this.#writes.set(batch.prefix, write);
    return (revision) => {
      write.revision = revision;
      this.#learn(write);
      this.acknowledged += 1;
    };
  }

  delete(prefix: string): () => void {
    const deletion = { knownAt: Infinity };
    for (const [each, write] of this.#writes) {
      if (!each.startsWith(prefix)) continue;
      // A write with an unknown outcome may still follow the delete, and so survive it.
      write.deletion = write.knownAt < Infinity ? deletion : { knownAt: Infinity };
    }
    return () => {
      this.#learn(deletion);
      this.acknowledged += 1;
    };
  }

  /** A read of all keys. The result has a line for each batch that it got wrong. */
  read(): (found: readonly Stored[]) => readonly string[] {
    const startTime = ++this.#time;
    return (found) => {
      this.reads += 1;
      const batches = byPrefix(found);
      const deleted = new Set<Request | undefined>();
      for (const [prefix, { knownAt, deletion }] of this.#writes) {
        if (deletion === undefined || knownAt > startTime || batches.has(prefix)) continue;
        this.#learn(deletion);
        deleted.add(deletion);
      }
      return [...new Set([...this.#writes.keys(), ...batches.keys()])].flatMap((prefix) => {
        const write = this.#writes.get(prefix);
        if (write === undefined) return `wrong read: ${prefix} was never written`;
        const keys = batches.get(prefix);
        if (keys === undefined) {
          const isLost = write.knownAt < startTime && write.deletion === undefined;
          return isLost ? `acknowledged write lost: ${prefix}` : [];
        }
        if ((write.deletion?.knownAt ?? Infinity) < startTime || deleted.has(write.deletion)) {
          return `wrong read: ${keys.length} deleted keys of ${prefix} are back`;
        }
        return this.#compare(write, keys) ?? [];
      });
    };
  }

  #compare(write: Write, keys: readonly Stored[]): string | undefined {
    const { prefix, count, value } = write.batch;
    this.#learn(write);
    if (keys.length !== count) return `wrong read: ${prefix} has ${keys.length} of ${count} keys`;
    for (const stored of keys) {
      write.revision ??= stored.revision;
      if (stored.value !== value) return `wrong read: ${stored.key} has another value`;
      if (stored.revision !== write.revision) {
        return `wrong read: ${stored.key} has revision ${stored.revision}, not ${write.revision}`;
      }
    }
    return undefined;
  }

  #learn(request: Request): void {
    request.knownAt = Math.min(request.knownAt, ++this.#time);
  }
}

function byPrefix(found: readonly Stored[]): ReadonlyMap<string, readonly Stored[]> {
  const batches = new Map<string, Stored[]>();
  for (const stored of found) {
    const prefix = stored.key.slice(0, stored.key.lastIndexOf('/') + 1);
    batches.getOrInsert(prefix, []).push(stored);
  }
  return batches;
}
