/** The end of a container's log. It uses the loopback, so no fault or request log sees it. */
import type { Loopback } from '../../loopback';
import { booleanQuery, requiredQuery } from '../query';
import type { ControlRequest } from '../route';
import { pathSegment } from './catalog';
import type { ContainerLog } from './log-contract';

const LINES_MAX = 1000;
const LENGTH_MAX = 256 * 1024;

/** Rejects as `pods/log` does. */
export async function readLog(
  loopback: Loopback,
  { query, signal }: ControlRequest,
): Promise<ContainerLog> {
  const name = pathSegment('name', requiredQuery(query, 'name'));
  const namespace = pathSegment('namespace', query.get('namespace') || 'default');
  const bytes = await loopback.read({
    method: 'GET',
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}/log`,
    query: {
      container: query.get('container') ?? '',
      previous: String(booleanQuery(query, 'previous')),
      // One more shows whether any is left out.
      tailLines: String(LINES_MAX + 1),
    },
    signal,
  });
  const all = Buffer.from(bytes).toString();
  const text = all
    .split(/(?<=\n)/)
    .slice(-LINES_MAX)
    .join('')
    .slice(-LENGTH_MAX);
  return { text, isTruncated: text.length < all.length };
}
