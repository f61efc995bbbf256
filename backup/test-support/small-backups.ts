/** Small backups of chosen foundings and revisions. */
import type { TermStart } from '../../raft/core/lineage';
import { lineageAt } from '../file/lineage';
import { writeSnapshotFile } from '../file/snapshot-file';
import { Bench, put } from '../../store/state/test-support';

export const MEMBER = { memberId: '0000000000000001', name: 'm1', address: 'm1:2380' };
export const LOG_ID = '00000000000000a1';

/** The starts of the terms 1, 2 and so on, from each election's hex digits and first index. */
export function startsOf(elections: Readonly<Record<string, number>>): TermStart[] {
  return Object.entries(elections)
    .sort(([, a], [, b]) => a - b)
    .map(([id, index], at) => ({ id: id.padStart(16, '0'), index, term: at + 1, previousTerm: at }))
    .reverse() as TermStart[];
}

/** Backs up a store whose one member has `logId`, after `puts` writes to `keys` keys. */
export async function writeSnapshot(
  path: string,
  {
    logId = LOG_ID,
    puts = 1,
    keys = 1,
    write = writeSnapshotFile,
    starts = startsOf({ [logId]: 1 }),
  } = {},
): Promise<void> {
  const bench = await Bench.open(undefined, { initialMembers: [MEMBER] });
  await bench.apply({ kind: 'logId', memberId: MEMBER.memberId, logId, incarnation: 1 });
  for (let i = 0; i < puts; i++) await bench.apply(put(`key${i % keys || ''}`, 'value'));
  const source = bench.store.export('backup');
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let piece; (piece = await source.next(999)) !== undefined;) yield piece;
  }
  const { header, applied } = await source.meta();
  await write(path, { madeMs: 0, header, lineage: lineageAt(applied.index, starts) }, pieces());
}
