/** Who gets a snapshot from a member that no leader answers. */
import { once } from 'node:events';
import t from 'tap';
import { RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { MemoryEngine } from '../../engine';
import { storeError } from '../../errors';
import { openLocalStore } from '../../replica';
import { SERVED, withEtcd } from '../../test-support/etcd-member';
import { double } from '../../test-support/wire-world';
import { Auth, Maintenance } from '../proto';

t.test('without a quorum, only root gets a snapshot, and only from a voter', async (t) => {
  const engine = new MemoryEngine();
  const random = new SeededRandom('survivor');
  const local = await openLocalStore({ engine, clock: new RealClock(), random, ...SERVED });
  t.teardown(() => local.close());
  const member = {
    hasQuorum: true,
    knowsLeader: true,
    isBehindAuthentication: false,
    isListed: true,
    appliedIndex: 1,
    commitIndex: 4,
  };
  const timeout = storeError('STORE_TIMEOUT', 'no leader answered');
  const store = double(local.kv, {
    currentRevision: () =>
      member.hasQuorum ? local.kv.currentRevision() : Promise.reject(timeout),
    status: async () => {
      const { commitIndex } = member;
      member.appliedIndex = Math.min(member.appliedIndex + 1, commitIndex);
      return { ...(await local.kv.status()), appliedIndex: member.appliedIndex, commitIndex };
    },
  });
  const list = await store.membership.memberList();
  const memberList = () => Promise.resolve(member.isListed ? list : { ...list, members: [] });
  const membership = { ...store.membership, memberList };
  const { caller } = await withEtcd(t, {
    store,
    membership,
    knowsLeader: () => member.knowsLeader,
    isBehindAuthentication: () => member.isBehindAuthentication,
  });
  for (const name of ['root', 'eve']) await caller.ask(Auth.userAdd, { name, password: name });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const logIn = (name: string) => caller.ask(Auth.authenticate, { name, password: name });
  const root = await logIn('root');
  const eve = await logIn('eve');
  const save = (token?: string) =>
    once(
      caller
        .open(Maintenance.snapshot, token ? { token } : {})
        .end({})
        .resume(),
      'data',
    );

  member.hasQuorum = false;
  await t.rejects(save(root.token), /timed out/, 'a slow leader is no reason for stale data');
  member.knowsLeader = false;
  await t.resolves(save(root.token));
  t.equal(member.appliedIndex, 4, 'after the replay of its log');
  await t.rejects(save(eve.token), /permission denied/);
  await t.rejects(save(), /user name is empty/);
  member.isBehindAuthentication = true;
  await t.rejects(save(root.token), /no leader/, 'a member that cannot tell who is root');
  Object.assign(member, { isBehindAuthentication: false, isListed: false });
  await t.rejects(save(root.token), /no leader/, 'a member that is joining');
  Object.assign(member, { isListed: true, commitIndex: 0 });
  await t.rejects(save(root.token), /no leader/, 'a founder without data');
});
