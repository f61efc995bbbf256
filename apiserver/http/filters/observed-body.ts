/** Watching a streamed answer go by, for what is counted and written down about it. */

/** Who watches. */
export interface BodyObserver {
  readonly onChunk: (chunk: Uint8Array) => void;
  /** Called once: when the stream is over, fails, or nobody reads on. */
  readonly onEnd: () => void;
}

/**
 * The same stream. Not a generator: one that was never started does not run when it is returned
 * from, and the stream behind it would never hear that nobody reads.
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
