/** The copies' requests to the Kubernetes API. */
import type { FaultSpec, RequestMatch } from '../../../apiserver/control';
import type { RequestSubject } from '../../../apiserver/control/inspection/contract';
import type { Cluster } from '../../cluster/cluster';
import {
  ALL_COPIES,
  trapOf,
  type Holder,
  type SeenRequest,
  type Selection,
  type Traffic,
  type Trap,
  type TrapAction,
} from './traffic';
import { familiesOf } from './write-kinds';

type Verb = Extract<NonNullable<RequestMatch['verb']>, string>;

interface Lease {
  readonly metadata: { readonly namespace: string; readonly name: string };
  readonly spec?: { readonly holderIdentity?: string; readonly leaseDurationSeconds?: number };
}

const WRITES: readonly Verb[] = ['create', 'update', 'patch', 'delete', 'deletecollection'];
const LEASES = 'leases.coordination.k8s.io';
/** What client-go's leader election uses. */
const LEASE_SECONDS = 15;

export class ApiTraffic implements Traffic {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async requests(after: number): Promise<readonly SeenRequest[]> {
    return (await this.#cluster.requests({ verb: WRITES, after })).map((request) => {
      const { id, timeMs, user: client, verb: operation, revision } = request;
      const hasWritten = revision !== undefined;
      const isBlind = operation !== 'create' && request.conditional !== true;
      return { id, timeMs, client, operation, key: keyOf(request), hasWritten, isBlind };
    });
  }

  async position(): Promise<number> {
    return (await this.#cluster.requests({ limit: 1 }))[0]?.id ?? 0;
  }

  async hasSeen(user: string): Promise<boolean> {
    return (await this.#cluster.requests({ user, limit: 1 })).length > 0;
  }

  familiesOf(writes: readonly SeenRequest[]): readonly string[] {
    return familiesOf(writes, (key) => key.slice(0, key.indexOf(' ')));
  }

  /** A Lease is held by the copy that last wrote it. Its `holderIdentity` can be any text. */
  async holders(): Promise<readonly Holder[]> {
    const filter = { user: ALL_COPIES, resource: LEASES, verb: WRITES, limit: 200 };
    const writes = (await this.#cluster.requests(filter)).filter(({ revision }) => revision);
    if (writes.length === 0) return [];
    return (await this.#cluster.list<Lease>({ resource: LEASES })).flatMap(({ metadata, spec }) => {
      const name = `${LEASES} ${metadata.namespace}/${metadata.name}`;
      const client = writes.findLast((write) => keyOf(write) === name)?.user;
      if (client === undefined || !spec?.holderIdentity) return [];
      const ttlMs = (spec.leaseDurationSeconds ?? LEASE_SECONDS) * 1000;
      return [{ client, name, ttlMs, isOwnKey: (key: string) => key === name }];
    });
  }

  async trap(action: TrapAction, { client, requests, ...schedule }: Selection): Promise<Trap> {
    const { faults } = this.#cluster;
    // The API's fault only ends the watch. On a real cluster, its revision is gone too.
    if (action === 'watch-expire') await (await faults.add({ action: 'compact' })).remove();
    const match = { user: client, ...matchOf(requests) };
    const fault = await faults.add({ ...specOf(action), match, ...schedule });
    return trapOf(fault, (held) => ({
      client: held.user,
      operation: held.verb,
      key: keyOf(held),
      release: () => held.release(),
    }));
  }
}

/** `deployments.apps/status default/web`. */
function keyOf({ resource, group, subresource, namespace, name }: RequestSubject): string {
  const family = `${resource}${group && `.${group}`}${subresource && `/${subresource}`}`;
  return `${family} ${namespace && `${namespace}/`}${name}`;
}

function matchOf(requests: Selection['requests']): RequestMatch {
  if (requests === undefined) return {};
  if (typeof requests === 'string') return { verb: requests === 'write' ? WRITES : requests };
  const verb = requests.operation as Verb;
  const [resource = '', path] = requests.family.split(' ');
  if (path === undefined) return { verb, resource };
  const [name = '', namespace] = path.split('/').reverse();
  return { verb, resource, name, ...(namespace !== undefined && { namespace }) };
}

function specOf(action: TrapAction): FaultSpec {
  if (action === 'error') return { action, code: 503 };
  return action === 'timeout' ? { action: 'error', code: 504 } : { action };
}
