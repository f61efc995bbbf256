/** A lease-based read rechecks the leader's lease after it has read (R84, Raft §6.4.1). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { Simulator } from '../../base/test-support/simulator';
import {
  LinearizableRead,
  type Leadership,
  type LeaseUse,
  type Proposer,
} from '../../raft/service';
import { createError } from './proposals/create-error';
import { ReplicatedStore } from './replicated-store';

/** A leader with a lease, whose ReadIndex results the test supplies. */
class LeaseProposer implements Proposer {
  current: Leadership = { term: 3, isLeader: true, leaderId: 'me' };
  lease: LeaseUse | undefined;
  readonly asked: { resolve: (index: number) => void }[] = [];

  propose(): Promise<void> {
    return Promise.resolve();
  }

  readIndex(): Promise<number> {
    return new Promise((resolve) => this.asked.push({ resolve }));
  }

  leaseUse(): LeaseUse {
    return this.lease ?? { answers: 0, holds: false };
  }

  leadership(): Leadership {
    return this.current;
  }

  onLeadershipChange(): () => void {
    return () => undefined;
  }
}

t.test('a leader paused between a read and its response reads again (R84)', async (t) => {
  const simulator = new Simulator('second look');
  const { clock } = simulator.process('member');
  const proposer = new LeaseProposer();
  const times = { deadlineMs: 3_000, roundTimeoutMs: 500 };
  const reads = new LinearizableRead({
    proposer,
    clock,
    appliedIndex: () => 9,
    createError,
    ...times,
  });
  let value = 'old';
  let whileReading: (() => void) | undefined;
  const get = (): Promise<unknown> => {
    const answer = value;
    whileReading?.();
    return Promise.resolve(answer);
  };
  const state = { ranges: { get }, revision: () => value, alarms: () => [] };
  const store = new ReplicatedStore({ reads, state: { current: state } } as never);
  /** Resolves the newest ReadIndex call, by the lease or by a quorum. */
  const confirm = async ({ byLease }: { readonly byLease: boolean }): Promise<void> => {
    await simulator.runFor(1);
    if (byLease) proposer.lease = { answers: (proposer.lease?.answers ?? 0) + 1, holds: true };
    proposer.asked.at(-1)?.resolve(9);
    await simulator.runFor(1);
  };
  const key = utf8('/k');
  const quick = store.get(key);
  await confirm({ byLease: true });
  t.equal(await quick, 'old', 'the lease lasts');
  // The process pauses after reading the old value, while the others elect and write.
  const stopped = (lost: () => void) => (): void => {
    lost();
    value = 'new';
    whileReading = undefined;
  };
  for (const [why, lost] of [
    ['the lease is over', () => (proposer.lease = { answers: 7, holds: false })],
    [
      'it leads again, in another term',
      () => (proposer.current = { ...proposer.current, term: 8 }),
    ],
  ] as const) {
    value = 'old';
    const asked = proposer.asked.length;
    const read = store.get(key);
    whileReading = stopped(lost);
    await confirm({ byLease: true });
    t.equal(proposer.asked.length, asked + 2, `asked again as ${why}`);
    await confirm({ byLease: false });
    t.equal(await read, 'new', 'no old value');
  }
  proposer.lease = { answers: 7, holds: false };
  value = 'old';
  const confirmed = store.get(key);
  whileReading = stopped(() => undefined);
  await confirm({ byLease: false });
  t.equal(await confirmed, 'old', 'what a quorum confirmed was current when it was asked');
  reads.stop();
});
