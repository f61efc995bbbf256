/** When a member sends a snapshot, and which callers get one. */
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

t.test('only root gets a snapshot, and only after a quorum has confirmed it (S90)', async (t) => {
  const engine = new MemoryEngine();
  const random = new SeededRandom('survivor');
  const local = await openLocalStore({ engine, clock: new RealClock(), random, ...SERVED });
  t.teardown(() => local.close());
  const member = { hasQuorum: true, knowsLeader: true };
  const timeout = storeError('STORE_TIMEOUT', 'no leader answered');
  const store = double(local.kv, {
    currentRevision: () =>
      member.hasQuorum ? local.kv.currentRevision() : Promise.reject(timeout),
  });
  const { caller } = await withEtcd(t, { store, knowsLeader: () => member.knowsLeader });
  const save = (token?: string) =>
    once(
      caller
        .open(Maintenance.snapshot, token ? { token } : {})
        .end({})
        .resume(),
      'data',
    );
  const rejectsWithoutQuorum = async (token?: string): Promise<void> => {
    member.hasQuorum = false;
    await t.rejects(save(token), /timed out/, 'a slow leader is worth a retry');
    member.knowsLeader = false;
    await t.rejects(save(token), /FAILED_PRECONDITION.*no leader.*snapshot salvage/);
    Object.assign(member, { hasQuorum: true, knowsLeader: true });
    await t.resolves(save(token));
  };

  await rejectsWithoutQuorum();
  for (const name of ['root', 'eve']) await caller.ask(Auth.userAdd, { name, password: name });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const logIn = (name: string) => caller.ask(Auth.authenticate, { name, password: name });
  await rejectsWithoutQuorum((await logIn('root')).token);
  await t.rejects(save((await logIn('eve')).token), /permission denied/);
  await t.rejects(save(), /user name is empty/);
});
