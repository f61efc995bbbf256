/** Observes a streamed response body, for metrics and audit. */

/** Callbacks for the chunks and the end of a body. */
export interface BodyObserver {
  readonly onChunk: (chunk: Uint8Array) => void;
  /** Called once, when the stream ends, fails, or its consumer stops. */
  readonly onEnd: () => void;
}

/**
 * Wraps a stream. This is not a generator: calling `return` on one that never started runs none of
 * its code, so the underlying stream would never be closed.
 */
export function observedBody(
  body: AsyncIterable<Uint8Array>,
  { onChunk, onEnd }: BodyObserver,
): AsyncIterable<Uint8Array> {
  return {
    [Symbol.asyncIterator]: () => {
      const chunks = body[Symbol.asyncIterator]();
      let isOver = false;
      const end = (): void => {
        if (!isOver) onEnd();
        isOver = true;
      };
      return {
        next: async () => {
          try {
            const result = await chunks.next();
            if (result.done === true) end();
            else onChunk(result.value);
            return result;
          } catch (error) {
            end();
            throw error;
          }
        },
        return: async () => {
          end();
          await chunks.return?.();
          return { value: undefined, done: true };
        },
      };
    },
  };
}

/** Reads chunks for as long as `wantsMore` returns true. Returns the whole stream. */
export async function readAhead(
  body: AsyncIterable<Uint8Array>,
  wantsMore: (chunk: Uint8Array) => boolean,
): Promise<AsyncIterable<Uint8Array>> {
  const chunks = body[Symbol.asyncIterator]();
  const ahead: IteratorResult<Uint8Array>[] = [];
  let result: IteratorResult<Uint8Array>;
  do {
    result = await chunks.next();
    ahead.push(result);
  } while (result.done !== true && wantsMore(result.value));
  return {
    [Symbol.asyncIterator]: () => ({
      next: async () => ahead.shift() ?? chunks.next(),
      return: async () => (await chunks.return?.()) ?? { value: undefined, done: true },
    }),
  };
}
