/** `/version` and `/health`, which etcd serves on its client port. */
import { hasAlarm } from '../../alarm';
import { isStoreError } from '../../errors';
import type { WebPage, WebPages } from './gateway';
import { ETCD_VERSION, type ServedMember } from '../served-member';

/** Serves these two pages, and passes other paths to the member's own. */
export function webPages(member: ServedMember): WebPages {
  return async (path, query) => {
    if (path === '/version') {
      return json(200, { etcdserver: ETCD_VERSION, etcdcluster: ETCD_VERSION });
    }
    if (path !== '/health') return member.pages(path, query);
    const reason = await problemOf(member, new Set(query.getAll('exclude')), isSerializable(query));
    return json(reason === '' ? 200 : 503, { health: String(reason === ''), reason });
  };
}

function json(status: number, body: object): WebPage {
  return { status, contentType: 'application/json', body: JSON.stringify(body) };
}

function isSerializable(query: URLSearchParams): boolean {
  return query.get('serializable') === 'true';
}

/** Why the member is unhealthy, in etcd's wording; empty if it is healthy. */
async function problemOf(
  { store, health }: ServedMember,
  excluded: ReadonlySet<string>,
  isLocal: boolean,
): Promise<string> {
  const { alarms } = await store.status();
  if (hasAlarm(alarms, 'noSpace') && !excluded.has('NOSPACE')) return 'ALARM NOSPACE';
  if (hasAlarm(alarms, 'corrupt') && !excluded.has('CORRUPT')) return 'ALARM CORRUPT';
  if (isLocal) return '';
  if (!health.hasLeader()) return 'RAFT NO LEADER';
  try {
    await store.currentRevision();
    return '';
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return `RANGE ERROR:${error.message}`;
  }
}
