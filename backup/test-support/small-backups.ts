/** Small backups of chosen foundings and revisions. */
import { writeSnapshotFile } from '../file/snapshot-file';
import { Bench, put } from '../../store/state/test-support';

export const MEMBER = { memberId: '0000000000000001', name: 'm1', address: 'm1:2380' };
export const LOG_ID = '00000000000000a1';

/** Backs up a store whose one member has `logId`, after `puts` writes to `keys` keys. */
export async function writeSnapshot(
  path: string,
  { logId = LOG_ID, puts = 1, keys = 1, write = writeSnapshotFile } = {},
): Promise<void> {
  const bench = await Bench.open(undefined, { initialMembers: [MEMBER] });
  await bench.apply({ kind: 'logId', memberId: MEMBER.memberId, logId, incarnation: 1 });
  for (let i = 0; i < puts; i++) await bench.apply(put(`key${i % keys || ''}`, 'value'));
  const source = bench.store.export('backup');
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (let piece; (piece = await source.next(999)) !== undefined;) yield piece;
  }
  await write(path, { madeMs: 0, header: (await source.meta()).header }, pieces());
}
