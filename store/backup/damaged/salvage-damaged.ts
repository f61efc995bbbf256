/**
 * Saves all that is readable of a stopped member whose state is damaged, as an ordinary backup.
 *
 *   tables, logs ─collect─► scratch engine ─assess─► state ─replay the WAL─► snapshot file
 *                     └─ holes ───────────────┴─► doubts ──────┴─► report
 *
 * The member's files are only read. A key outside the reported ranges is as the member had it.
 */
import { CommandError } from '../../../base/failure';
import type { Disk } from '../../../base/ports/disk';
import { ROOT, type AuthTable } from '../../auth';
import type { EngineSet, KvEngine } from '../../engine';
import { LevelRemains } from '../../engine/level/recovery/remains';
import { countBelow, isInRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { emptyApplied, META_KEYS, type AppliedRecord } from '../../mvcc';
import { StateStore } from '../../state';
import type { StoreTuning } from '../../tuning';
import type { OnProgress } from '../progress';
import { assessState, type Assessed } from './assess';
import { collect, nothingCollected } from './collect';
import type { Cause, Doubts } from './doubts';
import { afterRaise, readWal, replay, type WalTail } from './replay';
import { readSweeping, settleKeys } from './settle';
import { writeSalvaged } from './write-salvaged';

/** Above any revision that a client has seen. Its cache has keys that the snapshot lacks. */
const PARTIAL_BUMP = 1_000_000_000;
const SHOWN_LEASES_MAX = 20;

/** The member, and where its data goes. */
export interface SalvageOptions {
  /** Rooted at the member's directory. */
  readonly disk: Disk;
  readonly location: string;
  readonly clusterId: string;
  readonly memberId: string;
  /** Empty, and disposable. It needs room for the current keys. */
  readonly scratch: EngineSet;
  readonly target: string;
  readonly madeMs: number;
  /** Accepts a snapshot without authentication, of a store that may have had it. */
  readonly allowAuthOff: boolean;
  readonly tuning?: StoreTuning;
  readonly onProgress?: OnProgress | undefined;
}

/** Keys that may be missing, outdated, or deleted since. */
export interface DoubtfulRange extends KeyRange {
  readonly cause: Cause;
  /** How many keys of the range the snapshot has. */
  savedKeys: number;
}

/** What was saved, and what was not. */
export interface SalvageReport {
  /** Whether the snapshot has exactly the member's keys, leases, users and roles. */
  readonly isComplete: boolean;
  readonly revision: number;
  readonly keys: number;
  readonly bytes: number;
  readonly ranges: readonly Readonly<DoubtfulRange>[];
  /** What else is lost, in sentences. */
  readonly losses: readonly string[];
  /** The damaged files, whether or not they lose anything. */
  readonly damage: readonly string[];
  /** The other members of its cluster, which may have later writes. */
  readonly peers: number;
}

/** Writes the snapshot. Throws a `CommandError` if nothing is readable. */
export async function salvageDamaged(options: SalvageOptions): Promise<SalvageReport> {
  const { disk, clusterId, memberId, tuning, onProgress } = options;
  const remains = await LevelRemains.open(disk, 'state');
  const { engine, tail, peers, ...assessed } = await recoverState(options, remains);
  const { doubts } = assessed;
  const opened = await StateStore.open({ engine, clusterId, ...(tuning && { tuning }) });
  const state = await afterRaise(opened, tail);
  await replay(state, tail, doubts, memberId).finally(() => state.close());

  const groups = Object.entries(doubts.keys).map(([cause, { ranges }]) =>
    ranges.map((range) => ({ ...range, cause: cause as Cause, savedKeys: 0 })),
  );
  let keys = 0;
  const onKey = ({ key }: KeyValue): void => {
    keys += 1;
    for (const group of groups) countIn(group, key);
  };
  const sweeping = await readSweeping(engine, engine.getSync(META_KEYS.sweeping));
  const { after: keysHash } = await settleKeys(engine, sweeping, onKey, onProgress);
  const ranges = groups.flat();
  if (keys === 0 && ranges.length > 0) {
    throw new CommandError(`No key in ${options.location} is readable. Restore a backup.`);
  }
  const auth = usableAuth(state.auth(), doubts, options);
  const losses = describeLosses(assessed, auth);
  const isComplete = ranges.length === 0 && losses.length === 0;
  const revision = (state.revision() + (isComplete ? 0 : PARTIAL_BUMP)) as Revision;
  const bytes = await writeSalvaged(engine, { ...options, keysHash, revision, auth });
  return { isComplete, revision, keys, bytes, ranges, losses, damage: [...remains.damage], peers };
}

/** The best state that the files give, and the entries that follow it. */
async function recoverState(
  { disk, scratch, clusterId, memberId, onProgress }: SalvageOptions,
  remains: LevelRemains,
): Promise<Assessed & { engine: KvEngine; tail: WalTail; peers: number }> {
  const tailAfter = await readWal(disk);
  const isInWal = (position: AppliedRecord): boolean => tailAfter(position).afterGap === undefined;
  const engine = await scratch.open();
  const collected = await collect({ remains, engine, isInWal, onProgress });
  const assessed = await assessState(engine, collected, clusterId, onProgress);
  const { position } = collected;
  const peers = position.configuration.voters.filter((id) => id !== memberId).length;
  const { hasKeys, isAuthInDoubt, leases, commands } = assessed.doubts;
  const isWalWhole = isInWal(position) && isInWal(emptyApplied());
  if (!isWalWhole || !(hasKeys || isAuthInDoubt || leases || commands)) {
    return { ...assessed, engine, tail: tailAfter(position), peers };
  }
  // The WAL of a young store still has every entry.
  const empty = await scratch.create();
  const start = await assessState(empty, nothingCollected(), clusterId);
  return { ...start, engine: empty, tail: tailAfter(emptyApplied()), peers };
}

function countIn(ranges: readonly DoubtfulRange[], key: Uint8Array): void {
  const at = countBelow(ranges, key, ({ start }) => start);
  const range = [ranges[at - 1], ranges[at]].find((each) => each && isInRange(key, each));
  if (range !== undefined) range.savedKeys += 1;
}

/** Lost records must neither open the store unasked, nor lock its root out. */
function usableAuth(auth: AuthTable, doubts: Doubts, options: SalvageOptions): AuthTable {
  const hasRoot = auth.users.get(ROOT)?.roles.includes(ROOT) === true;
  if (auth.isEnabled ? hasRoot : !doubts.authSwitch) return auth;
  if (options.allowAuthOff) return { ...auth, isEnabled: false, tokenSecret: '' };
  const lost = auth.isEnabled
    ? 'Authentication was on, and the user root is unreadable'
    : 'The damage hides whether authentication was on';
  throw new CommandError(
    `${lost}, so a restored store would be open to every client. Nothing was saved. ` +
      'To accept that, repeat the command with --allow-auth-off.',
  );
}

function describeLosses({ doubts, missingLeases }: Assessed, auth: AuthTable): string[] {
  const shown = missingLeases.slice(0, SHOWN_LEASES_MAX).join(', ');
  const more = missingLeases.length - SHOWN_LEASES_MAX;
  const losses = [
    doubts.isAuthInDoubt &&
      'Users, roles and passwords may be missing or outdated. Authentication is ' +
        (auth.isEnabled ? 'on' : 'OFF') +
        ' in the snapshot.',
    doubts.leases && 'Leases may be missing, or may have ended.',
    missingLeases.length > 0 &&
      'These leases were lost, and now keep their keys until you revoke them: ' +
        `${shown}${more > 0 ? ` and ${more} more` : ''}.`,
    doubts.shiftedFrom !== undefined &&
      `Keys written from WAL entry ${doubts.shiftedFrom} on may have other revisions than they had.`,
  ];
  return losses.filter((loss) => loss !== false);
}
