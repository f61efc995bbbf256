/**
 * What one run does. A plan is JSON, and stays valid when any of its steps is removed, so that a
 * failure can be shrunk. It therefore names no absolute revision and no file.
 */
import { SeededRandom } from '../../../base/ports/random';
import type { Position } from '../model/model';
import type { Wanted } from '../model/pairs';
import { mapLeaves, type Command, type Range, type Txn } from '../model/plain';

export type Read =
  | { readonly kind: 'get'; readonly key: string; readonly revision: number }
  | { readonly kind: 'count'; readonly range: Range; readonly revision: number }
  | ({
      readonly kind: 'list';
      readonly range: Range;
      readonly revision: number;
      readonly withCount: boolean;
    } & Wanted)
  | {
      readonly kind: 'pages';
      readonly range: Range;
      readonly revision: number;
      readonly limit: number;
    }
  | { readonly kind: 'readTxn'; readonly txn: Txn }
  | { readonly kind: 'leaseKeys'; readonly leaseId: string }
  | { readonly kind: 'hash'; readonly revision: number }
  | { readonly kind: 'sizes'; readonly range: Range; readonly isHistory: boolean }
  /** `age` is a share of what the member retains: 1 is the oldest revision, and more is gone. */
  | {
      readonly kind: 'retainedList';
      readonly range: Range;
      readonly age: number;
      readonly limit: number;
    }
  | {
      readonly kind: 'retainedEvents';
      readonly range: Range;
      readonly age: number;
      readonly noPuts: boolean;
    };

export interface Watch {
  readonly range: Range;
  readonly revision: number;
  readonly noPuts: boolean;
  readonly noDeletes: boolean;
  readonly fragments: boolean;
}

/** A flipped bit. Both shares are below 1. */
export interface Flip {
  readonly tableShare: number;
  /** Whether a table's chance grows with its size. */
  readonly isBySize: boolean;
  readonly offsetShare: number;
  readonly bit: number;
  /** In a stopped member, the table is cut off there instead. */
  readonly isCut: boolean;
}

export interface Restart {
  readonly kind: 'restart';
  readonly isKilled: boolean;
  /** Seeds other thresholds for the next start. */
  readonly tuningSeed?: string;
  readonly flip?: Flip;
}

/** What a merge makes of a damaged block: records are gone, or back in an earlier form. */
export interface Revert {
  readonly kind: 'revert';
  /** The records return to what they were before these. Without any, they are lost. */
  readonly writes: readonly Command[];
  /** Whether changes of keys are hit, and everything is read at once. */
  readonly isRead: boolean;
  /** Otherwise each namespace is as likely as another. Both shares are below 1. */
  readonly namespaceShare: number;
  readonly recordShare: number;
  /** How many neighbours are affected. */
  readonly count: number;
}

/** A copy of the state. `writes` are applied between its pieces. */
export interface Copy {
  readonly pieceBytes: number;
  readonly writes: readonly Command[];
}

export type Step =
  /** Unless it `isAwaited`, the following steps overlap it. */
  | { readonly kind: 'write'; readonly commands: readonly Command[]; readonly isAwaited: boolean }
  | { readonly kind: 'read'; readonly reads: readonly Read[]; readonly isAwaited: boolean }
  | { readonly kind: 'watch'; readonly watch: Watch }
  | { readonly kind: 'flush'; readonly isAwaited: boolean }
  | { readonly kind: 'wait'; readonly ms: number }
  /** Waits until removal has ended, and the index is stored if that is due. */
  | { readonly kind: 'rest' }
  /** With `isDiskFull`, a first attempt must be refused. */
  | { readonly kind: 'erase'; readonly isAwaited: boolean; readonly isDiskFull: boolean }
  | Restart
  /** The receiver takes over. It is new, or else the sender of the last transfer. */
  | ({
      readonly kind: 'transfer';
      readonly asFiles: boolean;
      readonly isReceiverNew: boolean;
      readonly isReceiverTight: boolean;
    } & Copy)
  /** With a `bump`, a new cluster is restored from it, and takes over. */
  | ({ readonly kind: 'backup'; readonly bump?: number } & Copy)
  | { readonly kind: 'flip'; readonly flip: Flip }
  | Revert
  /** `roomBytes` are left beyond the member's floor. If it `isSudden`, a failed write tells it. */
  | {
      readonly kind: 'fullDisk';
      readonly roomBytes: number;
      readonly isSudden: boolean;
      readonly ms: number;
    }
  | { readonly kind: 'fewDescriptors'; readonly spare: number; readonly ms: number };

/** What stays the same during a run. */
export interface Settings {
  readonly isSoleVoter: boolean;
  readonly undeleteKeptMs: number;
  /** Undefined leaves room for anything. */
  readonly quotaBytes?: number;
  /** The index's share of the memory budget. Undefined leaves room for anything. */
  readonly indexBytes?: number;
  /** The share of the store's steps that stall. */
  readonly stallShare: number;
  /** How long verifying a table after a start may take. */
  readonly verifyMsMax: number;
  /** How far the clock may move whenever the store reads it, as on a slow machine. */
  readonly clockStepMsMax: number;
}

export interface Plan {
  /** Also seeds the first thresholds and the stalls. */
  readonly seed: string;
  readonly settings: Settings;
  readonly steps: readonly Step[];
}

/** How a plan writes a value: as its name and its length. */
export function valueToken(name: number, length: number): string {
  return `${name}:${length}`;
}

/**
 * Fills in the values and revisions of a part of a plan. A revision of 0 stays. -1 is the next one,
 * -2 the current one, and so on. A positive number picks one from just below the compact
 * revision on.
 */
export function resolve<T>(planned: T, { revision, compactRevision }: Position): T {
  return mapLeaves(planned, (leaf, name) => {
    if (name === 'value') return valueOf(leaf as string);
    const isRevision = name === 'revision' || name === 'minModRevision';
    if (!isRevision || typeof leaf !== 'number' || leaf === 0) return leaf;
    if (leaf < 0) return Math.max(1, revision + 2 + leaf);
    const lowest = Math.max(1, compactRevision - 1);
    return lowest + (leaf % (revision - lowest + 1));
  }) as T;
}

/** Random bytes, which LevelDB cannot compress: they fill tables, and can be found in them. */
function valueOf(token: string): string {
  const length = Number(token.split(':')[1] ?? 0);
  return Buffer.from(new SeededRandom(token).bytes(length)).toString('latin1');
}
