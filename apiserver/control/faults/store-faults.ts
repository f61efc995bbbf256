/** The faults that work on the store's history: stale reads and compaction. */
import { utf8 } from '../../../base/encoding/bytes';
import { isStoreError, type Kv } from '../../../store/index';
import type { RequestContext } from '../../http';
import { getFreshness, parseListOptions, selectList } from '../../machinery/list-options';
import type { Storages } from '../../served-resources';
import { revisionOf, translated, wholeList, type Freshness } from '../../storage';

/** Reading any key at a revision shows whether that is compacted. */
const PROBE_KEY = utf8('/');

/**
 * The past state to serve a read from, as close to `wanted` as the request allows. Undefined if the
 * API forbids a stale response, or if there is no such state.
 */
export async function staleFreshness(
  kv: Kv,
  context: RequestContext,
  wanted: (currentRevision: number) => number,
): Promise<Freshness | undefined> {
  const oldest = oldestAcceptedRevision(context);
  if (oldest === undefined) return undefined;
  const current = await translated(kv.currentRevision());
  const revision = Math.max(oldest, wanted(current));
  if (revision >= current) return undefined;
  const resourceVersion = String(revision);
  const probe = kv.get(PROBE_KEY, { revision: revisionOf(resourceVersion) });
  const isRetained = (await unlessCompacted(probe)) !== undefined;
  return isRetained ? { kind: 'exact', resourceVersion } : undefined;
}

function oldestAcceptedRevision({ info, request: { query } }: RequestContext): number | undefined {
  if (info.kind !== 'resource' || (info.verb !== 'get' && info.verb !== 'list')) return undefined;
  const freshness =
    info.verb === 'get'
      ? getFreshness(query.get('resourceVersion') ?? '')
      : selectList(parseListOptions(query)).freshness;
  if (freshness.kind === 'any') return 1;
  return freshness.kind === 'notOlderThan' ? Number(freshness.resourceVersion) : undefined;
}

/** Drops all history, in the store and in this server's watch caches. */
export async function compactNow(kv: Kv, storages: Storages): Promise<void> {
  const revision = await translated(kv.currentRevision());
  const caches = storages.readyCaches().map(async (cache) => {
    // An idle cache trails the store, and would keep serving watches from its old revision.
    await cache.list({ ...wholeList({ kind: 'consistent' }), limit: 1 });
    cache.forgetHistory();
  });
  await Promise.all(caches);
  await unlessCompacted(kv.compact(revision));
}

function unlessCompacted<T>(call: Promise<T>): Promise<T | undefined> {
  return translated(
    call.catch((error: unknown) => {
      if (isStoreError(error) && error.code === 'STORE_COMPACTED') return undefined;
      throw error;
    }),
  );
}
