/** What the test kit cannot see: the bootstrap image, leases and history. */
import t from 'tap';
import { standardPlugins } from '../../apiserver/admission';
import { createApiServer } from '../../apiserver/api-server';
import { allowAllAuthorizer } from '../../apiserver/auth';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { isCertificate, readApiFile, RealClock, requestedOrganizations } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { Revision } from '../../store';
import { IMAGE_FILE, loadBootstrapImage } from './bootstrap-image';
import { MemoryStore } from './memory-store';
import type { State } from './reset/changes';
import { SoleLeader } from './sole-leader';
import { serviceAccountTokens } from './start-memory-server';

const clock = Object.assign(new RealClock(), { wallMs: () => Date.parse('2030-05-06') });
const context = { clock, random: new SeededRandom('memory'), logger: nullLogger };
const UID = /"uid":"[^"]*"/g;

t.test('the image equals a real bootstrap, and has new uids and no credentials', async (t) => {
  const store = await MemoryStore.open(context);
  const controllers = ['cluster-role-aggregation'] as const;
  const api = createApiServer({
    ...context,
    kv: store.kv,
    readApiFile,
    authenticators: () => [],
    authorizer: () => allowAllAuthorizer,
    admissionPlugins: (parts) =>
      standardPlugins({ ...parts, certificates: { isCertificate, requestedOrganizations } }),
    serviceAccountTokens: serviceAccountTokens(),
    bootstrap: ['defaults'],
    controllers,
    leadership: new SoleLeader(),
    limits: { shutdownWatchSpreadMs: 0 },
  });
  t.teardown(() => api.close().then(() => store.close()));
  await api.start();
  await api.idle();
  const textOf = (state: State) =>
    [...state].map(([key, { value }]) => `${key} ${fromUtf8(value)}`).join('\n');
  const loaded = textOf(loadBootstrapImage(controllers, context));
  const real = textOf((await store.read()).state);
  t.equal(loaded.replace(UID, ''), real.replace(UID, ''), 'if stale, see tools/build/main.ts');

  const other = loadBootstrapImage([], { ...context, random: new SeededRandom('other') });
  t.equal(new Set((loaded + textOf(other)).match(UID)).size, 2 * other.size);
  t.notMatch(readApiFile(IMAGE_FILE), '-----BEGIN');
});

t.test('restored keys expire, also after their lease has, and share one lease', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const { leaseId } = await store.kv.grantLease(3_600);
  await store.kv.optimisticPut(utf8('/event'), utf8('a'), 0 as Revision, { leaseId });
  const { state } = await store.read();
  await store.kv.revokeLease(leaseId);
  await store.write([], state);
  await store.write(['/event'], state);
  const { leaseIds } = await store.kv.leaseList();
  t.strictSame(leaseIds, [(await store.kv.get(utf8('/event'))).keyValue?.leaseId]);
  t.has(await store.kv.leaseTimeToLive(leaseIds[0]!), { ttlSeconds: 3_600 });
});

t.test('a large state is read whole, and trimming keeps the last 1,000 revisions', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const entry = { value: new Uint8Array(4_096), ttlSeconds: undefined };
  await store.write([], new Map(Array.from({ length: 1_100 }, (_, i) => [`/${i}`, entry])));
  t.equal((await store.read()).state.size, 1_100);
  await store.trimHistory();
  const readBack = (count: number) =>
    store.kv.get(utf8('/0'), { revision: (store.revision - count) as Revision });
  await t.resolves(readBack(1_000));
  await t.rejects(readBack(1_001), { code: 'STORE_COMPACTED' });
});

t.test('a paused test keeps its last 1,000 revisions, however old', async (t) => {
  const clock = new ManualClock();
  const store = await MemoryStore.open({ ...context, clock });
  t.teardown(() => store.close());
  const none = 0 as Revision;
  for (let i = 0; i < 1_010; i++) await store.kv.optimisticPut(utf8(`${i}`), utf8(''), none);
  clock.advance(3_600_000);
  await delay(context.clock, 0);
  const readBack = (count: number) =>
    store.kv.get(utf8('0'), { revision: (store.revision - count) as Revision });
  t.ok((await readBack(1_000)).keyValue);
  await t.rejects(readBack(1_001), { code: 'STORE_COMPACTED' });
});
