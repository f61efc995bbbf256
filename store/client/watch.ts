/** A watch that delivers Buffers, in batches or event by event. */
import { prepareRejections } from '../../base/async/rejections';
import type { Clock } from '../../base/ports/clock';
import type { KvWatch, WatchBatch, WatchEvent } from '../kv';
import { batchOf } from './buffers';

/** A running watch. Iterate once, over its batches or over `events()`. */
export interface Watch extends KvWatch {
  [Symbol.asyncIterator](): AsyncIterator<WatchBatch<Buffer>>;
  /** The events of all batches, without the progress notifications. */
  events(): AsyncIterable<WatchEvent<Buffer>>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Wraps a watch of `KvClient`. */
export function watchOf(inner: KvWatch, clock: Clock): Watch {
  const watch: Watch = {
    // Not a generator, whose `return` would wait for a pending `next`.
    [Symbol.asyncIterator]: () => {
      const batches = inner[Symbol.asyncIterator]();
      return {
        next: async () => {
          const step = await batches.next();
          return step.done === true ? step : { done: false, value: batchOf(step.value) };
        },
        return: () => {
          inner.close();
          return Promise.resolve({ done: true, value: undefined });
        },
      };
    },
    async *events() {
      for await (const batch of watch) if (batch.kind === 'events') yield* batch.events;
    },
    requestProgress: () => inner.requestProgress(),
    close: () => inner.close(),
    [Symbol.asyncDispose]: () => {
      inner.close();
      return Promise.resolve();
    },
  };
  prepareRejections(watch, ['requestProgress'], () => clock);
  return watch;
}
