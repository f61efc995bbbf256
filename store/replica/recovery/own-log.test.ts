/** The file in which 0.10.0 tied a sole voter's state to its WAL. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Disk } from '../../../base/ports/disk';
import type { StateStore } from '../../state';
import { hasOtherLog } from './own-log';

t.test('another ID in wal-id counts, and a flipped bit does not', async (t) => {
  const state = { location: '/data/state/1', checks: { ownLogId: () => undefined } };
  const isOther = (text: string) => {
    const disk = { readFile: () => Promise.resolve(utf8(text)) };
    return hasOtherLog(disk as unknown as Disk, state as unknown as StateStore, '0123456789abcdef');
  };
  t.ok(await isOther('fedcba9876543210'));
  for (const text of ['0123456789abcdef', '1123456789abcdef', 'fedcba98', '']) {
    t.notOk(await isOther(text), text);
  }
});
