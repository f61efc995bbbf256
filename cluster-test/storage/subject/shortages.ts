/** A disk that fills up, and a process that runs out of descriptors. */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { RealDisk } from '../../../base/node';
import { bytesIn } from './files';

/** What a disk without a limit reports, whatever the machine has. */
const PLENTY_BYTES = 2 ** 40;

/**
 * A real directory with a modelled capacity, which needs neither root nor a compiler. It reports
 * its free space, and `taps.ts` fails LevelDB's writes while it is full. No write is torn.
 */
export class SmallDisk extends RealDisk {
  hasRejectedWrite = false;
  readonly #root: string;
  #capacityBytes: number | undefined;
  #isHidden = false;

  constructor(root: string) {
    super(root);
    this.#root = root;
  }

  get isLimited(): boolean {
    return this.#capacityBytes !== undefined;
  }

  /** With `isHidden`, it reports free space until a write has failed. */
  limit(freeBytes: number, isHidden: boolean): void {
    this.#capacityBytes = bytesIn(this.#root) + freeBytes;
    this.#isHidden = isHidden;
  }

  lift(): void {
    this.#capacityBytes = undefined;
  }

  /** Whether a write fails now. */
  rejectsWrite(): boolean {
    const isFull = this.#freeBytes === 0;
    if (isFull) this.#isHidden = false;
    this.hasRejectedWrite ||= isFull;
    return isFull;
  }

  override freeBytes(): Promise<number> {
    return Promise.resolve(this.#isHidden ? PLENTY_BYTES : this.#freeBytes);
  }

  get #freeBytes(): number {
    if (this.#capacityBytes === undefined) return PLENTY_BYTES;
    return Math.max(0, this.#capacityBytes - bytesIn(this.#root));
  }
}

/** Opens files until only `spare` descriptors are left. Returns how to give them back. */
export function takeDescriptors(spare: number): () => void {
  const taken: number[] = [];
  try {
    for (;;) taken.push(openSync(devNull, 'r'));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EMFILE') throw error;
  }
  const giveBack = (count: number): void => taken.splice(0, count).forEach((fd) => closeSync(fd));
  giveBack(spare);
  return () => giveBack(Infinity);
}
