/**
 * Checks the rule of a start before verification (S72): a read's result waits for every table that
 * LevelDB has merged by then. Results alone would almost never show a breach. That would take a
 * flipped bit that a merge carries into another table's range, without aborting the process.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathsIn } from '../subject/files';

const LINK = /unverified\/(\d+)\.ldb$/;

/** Follows one start of one member, while no other runs. */
export class VerificationCheck {
  readonly #root: string;
  /** The tables that the start has left for later: their paths, by their numbers. */
  readonly #deferred = new Map<number, string>();
  readonly #verified = new Set<number>();
  /** For each read, those that were gone when LevelDB had its values. */
  readonly #merged = new WeakMap<object, readonly number[]>();

  constructor(root: string) {
    this.#root = root;
  }

  /** Whether a table still awaits its check. */
  get isPending(): boolean {
    return [...this.#deferred.keys()].some((number) => !this.#verified.has(number));
  }

  /** Before the first table is verified, all links still exist. */
  beforeVerifying(): void {
    const root = this.#root;
    if (this.#deferred.size > 0) return;
    for (const path of pathsIn(root)) {
      const number = LINK.exec(path)?.[1];
      if (number !== undefined)
        this.#deferred.set(Number(number), join(root, path.replace('unverified/', '')));
    }
  }

  verified(number: number): void {
    this.#verified.add(number);
  }

  afterLookup(read: object): void {
    const merged = [...this.#deferred].filter(
      ([number, path]) => !this.#verified.has(number) && !existsSync(path),
    );
    this.#merged.set(
      read,
      merged.map(([number]) => number),
    );
  }

  /** The breach, if the read's values are handed out too early. */
  afterRead(read: object): Error | undefined {
    const number = this.#merged.get(read)?.find((each) => !this.#verified.has(each));
    if (number === undefined) return undefined;
    return new Error(`A read has ended after the merge of table ${number}, which is not verified`);
  }
}
