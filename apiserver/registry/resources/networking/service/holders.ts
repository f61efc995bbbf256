/** An index of Services by the cluster IPs and node ports that they hold. */

const NOTHING: ReadonlySet<string> = new Set();

/** Only imported data has a value with several holders. */
export class Holders {
  readonly #byPath = new Map<string, ReadonlySet<string>>();
  readonly #byValue = new Map<string, readonly string[]>();

  /** The paths of the Services that hold a value. */
  of(value: string): readonly string[] {
    return this.#byValue.get(value) ?? [];
  }

  /** Records what a Service holds. Returns the values that it has gained or lost. */
  set(path: string, held: ReadonlySet<string>): readonly string[] {
    const before = this.#byPath.get(path) ?? NOTHING;
    const gained = [...held.difference(before)];
    const lost = [...before.difference(held)];
    for (const value of gained) this.#byValue.set(value, [...this.of(value), path]);
    for (const value of lost) {
      const others = this.of(value).filter((each) => each !== path);
      if (others.length === 0) this.#byValue.delete(value);
      else this.#byValue.set(value, others);
    }
    if (held.size === 0) this.#byPath.delete(path);
    else this.#byPath.set(path, held);
    return [...gained, ...lost];
  }
}
