/** The key ranges that were read, in bounded memory. It may cover more than that, never less. */
import { bytesId } from '../../../../base/encoding/bytes';
import { mark } from '../../../../base/mark';
import type { LevelTable } from '../formats/manifest';

/** Inclusive bounds as {@link bytesId} strings; no `last` means unbounded. */
interface KeySpan {
  readonly first: string;
  readonly last: string | undefined;
}

const BYTE_MAX = 0xff;

/** Collects reads, and tells which tables they may have used. */
export class ReadKeys {
  readonly #spans: KeySpan[] = [];
  readonly #firstBytes = new Uint8Array(BYTE_MAX + 1);
  readonly #spansMax: number;

  /** Beyond `spansMax` reads, each counts for its whole namespace (the key's first byte). */
  constructor(spansMax: number) {
    this.#spansMax = spansMax;
  }

  /** Records a read of the keys from `first` to `last`. */
  add(first: Uint8Array, last: Uint8Array | undefined): void {
    if (this.#spans.length < this.#spansMax) {
      const id = bytesId(first);
      this.#spans.push({ first: id, last: last === first ? id : last && bytesId(last) });
      return;
    }
    mark('read noted for its namespace');
    const lastByte = last === undefined ? BYTE_MAX : (last[0] ?? 0);
    for (let byte = first[0] ?? 0; byte <= lastByte; byte++) this.#firstBytes[byte] = 1;
  }

  /** Records all reads of `other`. */
  addAll(other: ReadKeys): void {
    for (const { first, last } of other.#spans) {
      this.add(bytesOf(first), last === undefined ? undefined : bytesOf(last));
    }
    other.#firstBytes.forEach((isRead, byte) => (this.#firstBytes[byte] ||= isRead));
  }

  overlaps({ smallest, largest }: Pick<LevelTable, 'smallest' | 'largest'>): boolean {
    return (
      this.#firstBytes.subarray(firstByteOf(smallest), firstByteOf(largest) + 1).includes(1) ||
      this.#spans.some(({ first, last }) => first <= largest && (last ?? smallest) >= smallest)
    );
  }
}

function bytesOf(id: string): Uint8Array {
  return Buffer.from(id, 'latin1');
}

function firstByteOf(id: string): number {
  return id.codePointAt(0) ?? 0;
}
