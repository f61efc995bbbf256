/** A service reaches its leader's log only within the term that it names. */
import t from 'tap';
import type { RawNode } from '../core';
import type { DiskHealth } from './disk-health';
import { leaderLogOf } from './leader-log';

t.test('nothing is appended in another term, as a follower, or on a full disk', (t) => {
  const attempt = (role: string, term: number, refusal?: Error) => {
    let proposals = 0;
    const core = {
      status: () => ({ role, term }),
      entriesAfter: () => [],
      propose: () => ({ kind: 'appended', lastIndex: 7 + proposals++ }),
    } as unknown as RawNode;
    const disk = { refusal: () => refusal } as Pick<DiskHealth, 'refusal'>;
    const log = leaderLogOf(core, disk, (run) => run());
    return [log.append(2, new Uint8Array()), proposals, log.entriesAfter(2, 0)];
  };
  t.strictSame(attempt('leader', 2), [7, 1, []]);
  t.strictSame(attempt('leader', 3), [undefined, 0, undefined]);
  t.strictSame(attempt('follower', 2), [undefined, 0, undefined]);
  t.strictSame(attempt('leader', 2, new Error('full')), [undefined, 0, []]);
  t.end();
});
