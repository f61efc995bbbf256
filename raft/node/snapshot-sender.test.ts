/** Goal: the log keeps the entries that will follow a snapshot, also before that is taken. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { MemberId, Term } from '../core';
import type { Transport } from '../transport';
import { SnapshotSender } from './snapshot-sender';
import type { AnyStateMachine } from './state-machine';

const PEER = '0000000000000002' as MemberId;

t.test('a snapshot that is slow to take holds the log at the durable index (R40)', async (t) => {
  const taken = Promise.withResolvers<never>();
  const stateMachine = { durableAppliedIndex: () => 7, snapshot: () => taken.promise };
  const sender = new SnapshotSender({
    stateMachine: stateMachine as unknown as AnyStateMachine,
    transport: {} as Transport,
    clock: new ManualClock(),
    logger: nullLogger,
    atOnceMax: 1,
    retryMs: 1,
    onFailed: () => undefined,
  });
  sender.due([PEER], 1 as Term);
  t.equal(sender.indexFor(PEER), 7);
  taken.reject(new Error('no snapshot'));
  await sender.stop();
  t.equal(sender.indexFor(PEER), Infinity, 'until the attempt has failed');
});
