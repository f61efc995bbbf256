/**
 * An operator with one planted bug for each disturbance, which its argument selects. Without an
 * argument it is correct. For each Site it keeps:
 *
 * - a ConfigMap with the content, which has no owner and which it deletes itself
 * - one Secret with a generated name, which the Site owns
 *
 * Other arguments select a habit. `loop` never goes quiet, and `deaf` ignores SIGTERM. `heartbeat`
 * keeps a counter in a ConfigMap. After a 500, `slow` waits seconds and `noisy` writes in vain.
 * `dated` copies the variable `DAY` to the ConfigMap. `LOOKUPS` adds as many reads to a reconcile.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { call, get, inform, StatusError, type Item } from './kube-client';

const SITES = '/apis/example.com/v1/namespaces/default/sites';
const MAPS = '/api/v1/namespaces/default/configmaps';
const SECRETS = '/api/v1/namespaces/default/secrets';
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/default/leases/sites';
const RETRY_MS = 20;
const SLOW_RETRY_MS = 4000;

const bug = process.argv[2];
const queue = new Set<string>();
let wake = (): void => undefined;
let secrets: ReadonlyMap<string, Item>;
/** The Sites whose ConfigMap this process has tried to create. */
const newSites = new Set<string>();

function enqueue(name: string | undefined): void {
  if (name !== undefined) queue.add(name);
  wake();
}

async function reconcile(name: string): Promise<void> {
  const site = await get(`${SITES}/${name}`);
  const map = await get(`${MAPS}/${name}`);
  if (site === undefined) {
    if (map !== undefined) await call('DELETE', `${MAPS}/${name}`);
    return;
  }
  await ensureMap(site, map);
  // It takes the ConfigMap as proof that the Secret exists too.
  if (bug !== 'kill' || newSites.has(name)) await ensureSecret(site);
  for (let i = 0; i < Number(process.env['LOOKUPS'] ?? 0); i++) await get(`${MAPS}/other-${i}`);
  const { generation } = site.metadata;
  if (site.status?.['observedGeneration'] === generation && bug !== 'loop') return;
  const status = {
    observedGeneration: generation,
    conditions: [{ type: 'Ready', status: 'True' }],
    syncs: bug === 'loop' ? Number(site.status?.['syncs'] ?? 0) + 1 : undefined,
  };
  await call('PUT', `${SITES}/${name}/status`, { ...site, status });
}

async function ensureMap({ metadata, spec }: Item, map: Item | undefined): Promise<void> {
  const { name, uid = '' } = metadata;
  const data = {
    content: spec?.['content'] ?? '',
    site: uid,
    ...(bug === 'dated' && { day: process.env['DAY'] }),
  };
  if (map === undefined) {
    newSites.add(name);
    await call('POST', MAPS, { metadata: { name, labels: { site: name } }, data });
    return;
  }
  // It takes a Site with the same name for the same Site.
  const isSameSite = bug === 'recreate' || map.data?.['site'] === uid;
  if (isSameSite && map.data?.['content'] === data.content) return;
  await call('PUT', `${MAPS}/${name}`, { ...map, data });
}

async function ensureSecret({ metadata: { name, uid = '' } }: Item): Promise<void> {
  // It trusts its cache to show the Secret that it has just created.
  const found = bug === 'stale' ? [...secrets.values()] : (await call('GET', SECRETS)).items;
  if (found?.some(({ metadata }) => metadata.labels?.['uid'] === uid) === true) return;
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Site', name, uid }];
  const metadata = { generateName: `${name}-token-`, labels: { site: name, uid }, ownerReferences };
  const secret = { metadata, stringData: { token: randomBytes(8).toString('hex') } };
  const created = call('POST', SECRETS, secret);
  // It takes a timeout for a failure.
  await (bug === 'timeout' ? created.catch(() => call('POST', SECRETS, secret)) : created);
}

function onSite(before: Item | undefined, after: Item | undefined, isRelist: boolean): void {
  // It misses a deletion that only a relist shows.
  if (bug === 'relist' && isRelist && after === undefined) return;
  const isSameSpec = before?.metadata.generation === after?.metadata.generation;
  if (bug !== 'conflict' || !isSameSpec) enqueue((after ?? before)?.metadata.name);
}

function onChild(before: Item | undefined, after: Item | undefined): void {
  // With `down` it never looks for ConfigMaps whose Site is gone. The others would heal by chance.
  if (['down', 'relist', 'error', 'conflict', 'slow'].includes(bug ?? '')) return;
  enqueue((after ?? before)?.metadata.labels?.['site']);
}

/** Holds the Lease for an hour, so a restart depends on `explore` expiring it. */
async function lead(): Promise<void> {
  const spec = { holderIdentity: String(process.pid), leaseDurationSeconds: 3600 };
  let lease = await get(LEASE);
  while (lease?.spec?.['holderIdentity']) {
    await sleep(RETRY_MS);
    lease = await get(LEASE);
  }
  await call('PUT', LEASE, { metadata: { name: 'sites' }, ...lease, spec });
}

async function beat(): Promise<never> {
  const metadata = { name: 'heartbeat' };
  await call('POST', MAPS, { metadata }).catch(() => undefined);
  for (let count = 0; ; count++) {
    await call('PUT', `${MAPS}/heartbeat`, { metadata, data: { count: String(count) } });
    await sleep(2 * RETRY_MS);
  }
}

async function rewrite(name: string): Promise<void> {
  const site = await call('GET', `${SITES}/${name}`);
  for (let count = 0; count < 60; count++) await call('PUT', `${SITES}/${name}`, site);
}

async function main(): Promise<never> {
  if (bug === 'deaf') process.on('SIGTERM', () => undefined);
  await lead();
  if (bug === 'heartbeat') void beat();
  [secrets] = await Promise.all([
    inform(SECRETS, onChild),
    inform(MAPS, onChild),
    inform(SITES, onSite),
  ]);
  for (;;) {
    for (const name of queue) {
      queue.delete(name);
      await reconcile(name).catch(async (error: unknown) => {
        const code = error instanceof StatusError ? error.code : 0;
        // It drops a server error, or expects a conflict to be followed by another reconcile.
        if ((bug === 'error' && code === 500) || (bug === 'conflict' && code === 409)) return;
        if (bug === 'noisy' && code === 500) await rewrite(name);
        setTimeout(enqueue, bug === 'slow' ? SLOW_RETRY_MS : RETRY_MS, name);
      });
    }
    await new Promise<void>((resolve) => (wake = resolve));
  }
}

void main();
