import { once } from 'node:events';
import { connect } from 'node:http2';
import t from 'tap';
import { Simulator } from '../../base/test-support/simulator/simulator';
import { storeError, type StoreErrorCode } from '../../store/errors';
import { ReplicatedStore } from '../../store/replica/replicated-store';
import { firstCatchUp } from './first-catch-up';
import { planMembers, startMember } from './test-support/real-members';

/** When the wait ends, in seconds, for a replica whose reads take 7 s and fail in these ways. */
async function secondsUntilOpen(failures: StoreErrorCode[], ledUntilMs = Infinity) {
  const simulator = new Simulator('first catch-up');
  const { clock } = simulator.process('member');
  const currentRevision = () =>
    new Promise<void>((resolve, reject) => {
      const code = failures.shift();
      clock.after(7_000, () => (code ? reject(storeError(code, 'it failed')) : resolve()));
    });
  const replica = {
    kv: { currentRevision },
    get knowsLeader() {
      return simulator.nowMs < ledUntilMs;
    },
  };
  await simulator.runUntilSettled(firstCatchUp(replica, clock));
  return Math.floor(simulator.nowMs / 1_000);
}

t.test('clients wait only while the member lags behind a leader', async (t) => {
  t.equal(await secondsUntilOpen(['STORE_TIMEOUT', 'STORE_TIMEOUT']), 21);
  t.equal(await secondsUntilOpen(['RAFT_NO_SPACE', 'STORE_TIMEOUT']), 7, 'a full disk');
  t.equal(await secondsUntilOpen(['STORE_TIMEOUT'], 0), 1, 'no leader');
  t.equal(await secondsUntilOpen(['STORE_TIMEOUT'], 4_200), 4, 'the leader is lost');
});

t.test('a connection opens once the member has caught up, and HTTP/1.1 works before', async (t) => {
  const members = await planMembers(1);
  const ports = {
    peer: { listenUrls: [`http://${members[0]!.address}`] },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  let catchUp = (): void => undefined;
  const caughtUp = new Promise<number>((resolve) => (catchUp = () => resolve(1)));
  t.capture(ReplicatedStore.prototype, 'currentRevision', () => caughtUp);
  const member = await startMember(t, { name: 'm0', dataDir: t.testdir(), members, ports });
  const url = member.clientUrls![0]!;
  const session = connect(url);
  t.teardown(() => session.destroy());
  let isOpen = false;
  const opened = once(session, 'remoteSettings').then(() => (isOpen = true));
  await once(session, 'connect');
  for (let i = 0; i < 3; i++) t.match(await (await fetch(`${url}/version`)).text(), 'etcdserver');
  t.notOk(isOpen);
  catchUp();
  t.ok(await opened);
});
