/** A set of revisions that takes a bit for each, since a history may have millions of writes. */

const PAGE_REVISIONS = 8192;

export class RevisionSet {
  readonly #pages = new Map<number, Uint8Array>();

  add(revision: number): void {
    const number = Math.floor(revision / PAGE_REVISIONS);
    const page = this.#pages.get(number) ?? new Uint8Array(PAGE_REVISIONS / 8);
    const bit = revision % PAGE_REVISIONS;
    page[bit >> 3] = (page[bit >> 3] ?? 0) | (1 << (bit & 7));
    this.#pages.set(number, page);
  }

  /** Whether it has a revision from `from` to `to`, both inclusive. It tries each of them. */
  hasAny(from: number, to: number): boolean {
    for (let revision = from; revision <= to; revision++) {
      const page = this.#pages.get(Math.floor(revision / PAGE_REVISIONS));
      const bit = revision % PAGE_REVISIONS;
      if (((page?.[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0) return true;
    }
    return false;
  }
}
