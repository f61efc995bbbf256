/** Separate concurrency limits for work that may hang, so that it delays only similar work. */

interface Lane {
  running: number;
  readonly waiting: (() => void)[];
}

/** Named lanes of equal width. A lane exists only while it is used. */
export class Lanes {
  readonly #width: number;
  readonly #lanes = new Map<string, Lane>();

  constructor(width: number) {
    this.#width = width;
  }

  /** Waits for a place in a lane. The caller frees it by calling the result once. */
  async enter(name: string): Promise<() => void> {
    const lane = this.#lanes.getOrInsert(name, { running: 0, waiting: [] });
    if (lane.running < this.#width) lane.running++;
    else await new Promise<void>((resolve) => lane.waiting.push(resolve));
    return () => {
      const next = lane.waiting.shift();
      if (next !== undefined) next();
      else if (--lane.running === 0) this.#lanes.delete(name);
    };
  }
}
