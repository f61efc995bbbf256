/** Tracks link faults per direction, by process name. */

/** `cut` drops frames, `clog` holds them, `full` also fills the send buffer, `slow` delays them. */
export type LinkDeed = 'cut' | 'clog' | 'full' | 'slow';

/** The set of active link faults in a network. */
export class BrokenLinks {
  readonly #broken = new Set<string>();

  add(deed: LinkDeed, from: string, to: string): void {
    this.#broken.add(`${deed} ${from} ${to}`);
  }

  has(deed: LinkDeed, from: { readonly name: string }, to: { readonly name: string }): boolean {
    return this.#broken.size > 0 && this.#broken.has(`${deed} ${from.name} ${to.name}`);
  }

  clear(): void {
    this.#broken.clear();
  }
}
