/** The option `selfHeal`. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { createAuthority, issueCertificate } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { openStore } from '../../store-entry';
import { freeMembers, memberOptions } from './test-support';

t.setTimeout(200_000);

t.test('over TLS, members found a cluster, and heal in turn with the same options', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b', 'c');
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'test', ...validity });
  const open = async (id: string, selfHeal = true) => {
    const { certificate: cert, key } = await issueCertificate(ca, {
      ...validity,
      commonName: id,
      organizations: [],
      dnsNames: [id, 'store'],
      ipAddresses: [],
      usages: ['server', 'client'],
    });
    const tls = { ca: ca.certificate, cert, key };
    return openStore({ ...memberOptions(root, id, members), selfHeal, tls });
  };
  const ids = Object.keys(members);
  const stores = await Promise.all(ids.map((id) => open(id)));
  try {
    await stores[0]!.put('key', 'kept');
    const before = (await stores[0]!.memberList()).members.map(({ memberId }) => memberId);
    // The second keeps its member.json, which alone must not bring the old ID back.
    for (const [i, lost] of [['a'], ['b/wal', 'b/state']].entries()) {
      await stores[i]!.close();
      for (const path of lost) rmSync(join(root, path), { recursive: true });
      // As after a healing that was interrupted.
      mkdirSync(join(root, ids[i]!), { recursive: true });
      for (const file of ['healing-id', 'healing-id.tmp'])
        writeFileSync(join(root, ids[i]!, file), '00000000000a11e1');
      stores[i] = await open(ids[i]!);
    }
    for (const store of stores) await store.close();
    // A healed member opens without a quorum, as any other.
    stores[0] = await open('a', false);
    stores[1] = await open('b');
    t.equal((await stores[0].count({ prefix: 'key' })).count, 1, 'the healed two are a quorum');
    const after = (await stores[0].memberList()).members;
    t.strictSame(
      after.flatMap((it) => (before.includes(it.memberId) ? it.name : [])),
      ['c'],
    );
  } finally {
    await Promise.all(stores.map((store) => store.close()));
  }
});

t.test('without TLS, a removed member stays out until it is told to join (S89)', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b', 'c');
  const open = (id: string, options: Partial<Parameters<typeof openStore>[0]> = {}) =>
    openStore({ ...memberOptions(root, id, members), selfHeal: true, ...options });
  const stores = await Promise.all(['a', 'b', 'c'].map((id) => open(id)));
  t.teardown(() => Promise.all(stores.map((store) => store.close())));
  const list = () => stores[0]!.memberList();
  const loseDisk = async (): Promise<void> => {
    await stores[2]!.close();
    rmSync(join(root, 'c'), { recursive: true });
  };
  await stores[2]!.put('key', 'kept');
  await loseDisk();
  stores[2] = await open('c');
  t.notOk((await list()).hasWithdrawals, 'a healing leaves no record');

  const { memberId } = await stores[2].memberList();
  await loseDisk();
  await stores[0]!.memberRemove(memberId);
  const stop = new AbortController();
  const warn = (_message: string, fields = {}): void => {
    if (JSON.stringify(fields).includes('none can add itself')) stop.abort();
  };
  const logger = { ...nullLogger, warn };
  const opening = open('c', { logger, signal: stop.signal }).then((store) => stores.push(store));
  await t.rejects(opening, { name: 'AbortError' });
  t.equal((await list()).members.length, 2);

  const { a, b, c } = members;
  const joining = { ...memberOptions(root, 'd', { a: a!, b: b!, d: c! }), bootstrap: undefined };
  stores.push(await openStore({ ...joining, join: true }));
  t.equal((await list()).members.length, 3);
});

t.test('it needs other members, and its wait can be cancelled', async (t) => {
  const directory = t.testdir();
  await t.rejects(openStore({ directory, selfHeal: true }), /"selfHeal" requires "members"/);
  const alone = memberOptions(directory, 'a', await freeMembers('a'));
  await t.rejects(openStore({ ...alone, selfHeal: true }), /list no other member/);
  const options = memberOptions(directory, 'a', await freeMembers('a', 'b', 'c'));
  const healing = { ...options, bootstrap: undefined, selfHeal: true };
  const signal = AbortSignal.timeout(300);
  await t.rejects(openStore({ ...healing, signal }), { name: 'TimeoutError' });
});
