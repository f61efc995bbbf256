/** The schedule of etcd's two modes, in a store that gains a revision every minute. */
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { Simulator } from '../../../base/test-support/simulator';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { AutoCompactor, type AutoCompactorOptions } from './auto-compactor';

const MINUTE = 60_000;

/** Each attempt as `minute:revision`. That of minute `failing` fails. */
async function schedule(
  minutes: number,
  retention: Pick<AutoCompactorOptions, 'keptMs' | 'keptRevisions' | 'everyMs'>,
  failing?: number,
): Promise<string> {
  const simulator = new Simulator('compactor');
  const { clock } = simulator.process('member');
  const startMs = clock.monotonicMs();
  const now = () => Math.round((clock.monotonicMs() - startMs) / MINUTE);
  const attempts: string[] = [];
  let compacted = 0 as Revision;
  const compactor = new AutoCompactor({
    ...retention,
    clock,
    logger: nullLogger,
    isLeader: () => true,
    revision: () => (now() + 1) as Revision,
    compactRevision: () => compacted,
    compact: (target) => {
      attempts.push(`${now()}:${target}`);
      if (now() === failing) return Promise.reject(storeError('STORE_TIMEOUT', 'no quorum'));
      compacted = target;
      return Promise.resolve();
    },
    fail: (error) => t.fail(String(error)),
  });
  await simulator.runFor(minutes * MINUTE + 1_000);
  compactor.stop();
  return attempts.join(' ');
}

t.test('by revisions, it compacts at each interval', async (t) => {
  const retention = { keptMs: 0, keptRevisions: 2, everyMs: 5 * MINUTE };
  t.equal(await schedule(16, retention), '5:4 10:9 15:14');
});

t.test('by time, it waits for the retention, and then for each interval', async (t) => {
  t.equal(await schedule(35, { keptMs: 10 * MINUTE, everyMs: 10 * MINUTE }), '10:1 20:11 30:21');
  const hours = { keptMs: 180 * MINUTE, everyMs: 60 * MINUTE };
  t.equal(await schedule(300, hours), '180:1 240:61 300:121');
  t.equal(await schedule(310, hours, 240), '180:1 240:61 246:67 306:127', 'a retry comes sooner');
});
