/** Which directions of links are broken, and how. By the names of processes. */

/** Nothing arrives; it is held; it is held and the buffer is full; it takes long. */
export type LinkDeed = 'cut' | 'clog' | 'full' | 'slow';

/** The broken ones of a network. */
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
