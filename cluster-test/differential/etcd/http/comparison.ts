/** Sends the same plain HTTP requests to a member of keelson and of etcd, and compares them. */
import { inParallel } from '../../../../base/async/in-parallel';
import { SeededRandom } from '../../../../base/ports/random';
import { etcdVersion } from '../etcd-oracle';
import { unexplainedParts, type Exchange } from './differences';
import { KEELSON_ETCD, startIn, type Member, type Setup } from './members';
import { drawRequests, type PlainRequest } from './requests';
import { send } from './send';
import { shown } from './shown';

/** What to compare. */
export interface HttpOptions {
  readonly etcd: string;
  readonly seed: string;
  /** About this many are drawn. With more than there are, all are sent. */
  readonly operations: number;
}

/** The result for one setup. */
export interface HttpReport {
  readonly sent: number;
  /** keelson's. */
  readonly statuses: ReadonlySet<number>;
  /** One example of each kind of unexplained difference. */
  readonly differences: readonly string[];
}

/** Without a leader, some requests wait for seconds. */
const CONCURRENCY = { usual: 16, withoutLeader: 256 };

/** Starts both members in a setup, and compares their responses. */
export async function compareHttp(setup: Setup, options: HttpOptions): Promise<HttpReport> {
  const version = etcdVersion(options.etcd) ?? '';
  const requests = drawRequests(new SeededRandom(`${options.seed}/${setup}`), options.operations);
  const members = await Promise.all([
    startIn(setup, KEELSON_ETCD),
    startIn(setup, { command: options.etcd }),
  ]);
  const statuses = new Set<number>();
  const differences = new Map<string, string>();
  const compare = async (request: (typeof requests)[number]): Promise<void> => {
    const exchange = await ask(setup, members, request);
    statuses.add(exchange.keelson.status);
    const parts = unexplainedParts(exchange, version);
    if (parts.length === 0) return;
    const { port, method, path, style, keelson, etcd } = exchange;
    const found = parts
      .map((part) => `${part} ${JSON.stringify(keelson[part])}, etcd ${JSON.stringify(etcd[part])}`)
      .join('; ');
    differences.set(
      `${port} ${found}`,
      `${setup}, ${port}: ${method} ${path} (${style}): ${found}`,
    );
  };
  try {
    const width = setup === 'no leader' ? CONCURRENCY.withoutLeader : CONCURRENCY.usual;
    await inParallel(requests, width, compare);
  } finally {
    await Promise.all(members.map((member) => member.close()));
  }
  return { sent: requests.length, statuses, differences: [...differences.values()] };
}

async function ask(
  setup: Setup,
  [ours, theirs]: readonly [Member, Member],
  request: PlainRequest,
): Promise<Exchange> {
  const { port } = request;
  const [keelson, etcd] = await Promise.all([
    send(ours[port], request),
    send(theirs[port], request),
  ]);
  return { ...request, setup, keelson: shown(keelson), etcd: shown(etcd) };
}
