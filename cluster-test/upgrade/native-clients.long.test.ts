/**
 * Goal: native clients and members of the last release and of this one work together, both ways.
 * Method: this process loads both packages. One serves a port or hosts a shared directory, and the
 * other uses each kind of call, in contention with the server's own client.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { freeMembers, memberOptions, warningLog } from '../../runtime/library/store/test-support';
import * as current from '../../runtime/store-entry';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from './release';

type Package = Pick<typeof current, 'openStore' | 'connectStore'>;

const UPDATES = 20;

function released(): Package {
  const load = createRequire(join(releaseFolder(LAST_RELEASE), 'package.json'));
  return load('keelson/store') as Package;
}

async function exercise(t: Test, client: current.StoreClient, own: current.StoreClient) {
  const { revision } = await client.put('/keys/a', 'first');
  const watch = client.watch({ prefix: '/keys/' }, { startRevision: revision });
  const lease = await client.lease(60);
  await client.withLock('/lock', ({ fence }) =>
    client.txn({
      compare: [fence],
      success: [{ kind: 'put', key: '/keys/b', value: 'second', leaseId: lease.leaseId }],
    }),
  );
  const { keyValues } = await client.list({ prefix: '/keys/' }, { reverse: true });
  t.equal(keyValues.map(({ value }) => String(value)).join(), 'second,first');
  const { keys } = await client.leaseTimeToLive(lease.leaseId, { withKeys: true });
  t.equal(keys.join(), '/keys/b');
  await lease.revoke();
  const kinds: string[] = [];
  for await (const { kind } of watch.events()) if (kinds.push(kind) === 3) break;
  t.strictSame(kinds, ['put', 'put', 'delete']);

  const increment = async (store: current.StoreClient): Promise<void> => {
    const view = store.values<number>('/counters/');
    for (let i = 0; i < UPDATES; i++) await view.update('n', (n = 0) => n + 1);
  };
  await Promise.all([increment(client), increment(own)]);
  t.equal(await client.values('/counters/').get('n'), 2 * UPDATES);

  // The function loses its first two runs, so it takes a turn and then makes a claim.
  let runs = 0;
  const claimed = await client.values<number>('/counters/').update('n', async (n = 0) => {
    if (++runs <= 2) await own.put('/counters/n', String(runs));
    return n + 1;
  });
  t.equal(claimed, 3);
  t.equal((await client.status()).role, 'leader');
}

const skip = whyUnavailable(LAST_RELEASE);

for (const [name, packages] of [
  ['a current client with a released member', () => [current, released()] as const],
  ['a released client with a current member', () => [released(), current] as const],
] as const) {
  t.test(`${name}, on a port`, { skip }, async (t) => {
    const [clients, servers] = packages();
    const members = await freeMembers('a');
    const { lines, logger } = warningLog();
    const options = { ...memberOptions(t.testdir(), 'a', members), logger };
    await using member = await servers.openStore(options);
    await member.ready();
    const endpoints = Object.values(members);
    await using client = clients.connectStore({ endpoints, insecurePlaintext: true });
    await exercise(t, client, member);
    t.notMatch(lines.join('\n'), /malformed|another release/);
  });

  t.test(`${name}, in a shared directory`, { skip }, async (t) => {
    const [guests, hosts] = packages();
    const options = { directory: t.testdir(), shared: true };
    await using host = await hosts.openStore(options);
    await using guest = await guests.openStore(options);
    await exercise(t, guest, host);
    await host.close();
    await guest.put('/keys/c', 'after the takeover');
    t.equal((await guest.count({ prefix: '/keys/' })).count, 2);
  });
}
