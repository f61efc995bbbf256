/** Settings of processes that several faults may change at once, and lift in any order. */

/** Ends one change, and leaves the others in force. Idempotent. */
export type Lift = () => void;

/** The changes that are in force, by the name of the process. */
export class Layers<Change> {
  readonly #layers = new Set<{ readonly name: string; readonly change: Change }>();
  readonly #onChange: (name: string) => void;

  constructor(onChange: (name: string) => void = () => undefined) {
    this.#onChange = onChange;
  }

  /** Applies a change to each of these processes. */
  add(names: readonly string[], change: Change): Lift {
    const added = names.map((name) => ({ name, change }));
    for (const layer of added) this.#layers.add(layer);
    for (const name of names) this.#onChange(name);
    return () => {
      for (const layer of added) if (this.#layers.delete(layer)) this.#onChange(layer.name);
    };
  }

  of(name: string): readonly Change[] {
    return [...this.#layers].filter((layer) => layer.name === name).map(({ change }) => change);
  }
}
