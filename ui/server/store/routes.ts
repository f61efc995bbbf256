/** Serves the store's routes with the command's credentials, which the members authorize. */
import { Deletions } from '../../../apiserver/control/inspection/deletions';
import { readHistory } from '../../../apiserver/control/inspection/history';
import { stateAt } from '../../../apiserver/control/inspection/revisions';
import { isStoreError } from '../../../store/errors';
import { createKvClient } from '../../../store/wire';
import { clusterLoad } from '../../../admin/top';
import { storeUsage } from '../../../admin/usage/usage';
import type { ServiceContext } from '../../../runtime/service';
import { ControlError } from '../../../admin/api/client';
import type { StoreAccess } from '../../../setup/connect/store-access';
import type { LocalRoute } from '../ui-server';
import { parseBytes, showBytes, showValue } from '../../../base/encoding/key-text';
import { historyReport, loadReport, usageReport } from './reports';

/** What a client of the store needs besides its network. */
export type Edges = Pick<ServiceContext, 'clock' | 'random'>;

const ROWS = 50;

/** `locate` runs for each request: a restart may change the ports and the certificates. */
export function storeRoutes(locate: () => StoreAccess, edges: Edges): LocalRoute {
  const read: LocalRoute = async (route, query, signal) => {
    if (route === 'store/load') return loadReport(await clusterLoad(locate(), edges.clock));
    if (route === 'store/usage') {
      const prefix = query.get('prefix') ?? '';
      const separator = query.get('separator') || '/';
      const scan = {
        prefix: parseBytes(prefix),
        separator: parseBytes(separator),
        limit: ROWS,
        signal,
      };
      return usageReport(await storeUsage(locate(), scan, edges.clock), prefix, separator);
    }
    if (route !== 'store/history' && route !== 'store/value')
      throw new ControlError(404, 'The page has no such route.');
    const key = parseBytes(query.get('key') ?? '');
    if (key.length === 0) throw new ControlError(400, 'The key must not be empty.');
    const kv = createKvClient({ ...locate(), ...edges });
    const stored = { kv: kv.withSignal(signal), key };
    try {
      if (route === 'store/history') {
        const before = query.has('before') ? revisionOf(query.get('before')) : Infinity;
        const options = { before, limit: ROWS, deletions: new Deletions(), signal };
        return historyReport(showBytes(key), await readHistory(stored, options));
      }
      const { value } = (await stateAt(stored, revisionOf(query.get('revision')), signal)) ?? {};
      if (value === undefined) throw new ControlError(404, 'The key is absent at that revision.');
      return { lines: showValue(value).split('\n') };
    } finally {
      kv.close();
    }
  };
  return (route, ...rest) => read(route, ...rest).catch((error: unknown) => explain(route, error));
}

function revisionOf(text: string | null): number {
  if (/^[1-9]\d*$/.test(text ?? '') && Number.isSafeInteger(Number(text))) return Number(text);
  throw new ControlError(400, 'A revision must be a positive integer.');
}

function explain(route: string, error: unknown): never {
  if (!isStoreError(error)) throw error;
  const { code, message, retriable } = error;
  if (code === 'STORE_AUTH_REFUSED')
    throw new ControlError(403, `${message}. Check --user and its roles.`);
  if (!retriable || code === 'STORE_FUTURE_REVISION') throw new ControlError(400, message);
  if (route === 'store/usage') throw new ControlError(503, message);
  throw new ControlError(503, `${message}. The store may lack a quorum: see the Cluster view.`);
}
