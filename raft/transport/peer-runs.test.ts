/** Goal: a leader shows its peers no index that it may still replace (R71). */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { Message } from '../core';
import { PeerRuns, type PeerRunsOptions } from './peer-runs';

t.test('a WAL that ends in an earlier term proves nothing of the present one', (t) => {
  const log = { initialState: () => ({}), lastIndex: () => 9, termAt: () => 3 };
  const runs = new PeerRuns({
    log: log as unknown as PeerRunsOptions['log'],
    clock: new ManualClock(),
    logger: nullLogger,
  });
  const shownWith = (kind: string, term: number) => runs.syncedIndex([{ kind, term } as Message]);
  t.same([shownWith('heartbeat', 3), shownWith('appendEntries', 4)], [9, 0]);
  t.equal(shownWith('appendEntriesResponse', 3), undefined);
  t.end();
});
