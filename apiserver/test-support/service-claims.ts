/** For tests of Services: servers whose writes can be disturbed, and the claims in their store. */
import { fromUtf8, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import type { Revision, Txn } from '../../store/index';
import type { ApiServerOptions } from '../api-server';
import type { KubernetesObject } from '../machinery/object';
import { heldBy, isHidden, ownerOf } from '../registry/resources/networking/service/claim';
import type { TestKv } from './etcd-test-kv';
import { TestApi } from './test-api';

export const SERVICES = '/api/v1/namespaces/default/services';
export const ADDRESSES = '/apis/networking.k8s.io/v1/ipaddresses';
export const DUAL_STACK = { serviceClusterIpRange: '10.96.0.0/24,fd00::/120' };

/** A Service with one port, unless `spec` has others. */
export function service(name: string, spec: object = {}, metadata: object = {}): object {
  return { metadata: { name, ...metadata }, spec: { ports: [{ port: 80 }], ...spec } };
}

/** The spec of a Service that is allocated `count` node ports, or requests them from `first` on. */
export function withNodePorts(count: number, first?: number): object {
  const ports = Array.from({ length: count }, (_, i) => ({
    name: `p${i}`,
    port: i + 1,
    nodePort: first && first + i,
  }));
  return { type: 'NodePort', ports };
}

/** Runs in place of a transaction, which `send` passes to the store. */
export type Disturb = <Result>(send: () => Promise<Result>, txn: Txn) => Promise<Result>;

/** Another server on the same store. It has no caches, so it serves without being started. */
export function serverBeside(
  t: { teardown(fn: () => Promise<void>): void },
  { kv, clock }: TestApi,
  disturb: Disturb = (send) => send(),
  options: Partial<ApiServerOptions> = {},
): TestApi {
  const txn: TestKv['txn'] = (sent) => disturb(() => kv.txn(sent), sent);
  const disturbed = new Proxy(kv, {
    get(_, name: keyof TestKv): unknown {
      const member: unknown = name === 'txn' ? txn : Reflect.get(kv, name);
      return typeof member === 'function' ? member.bind(kv) : member;
    },
  });
  const api = new TestApi({ ...DUAL_STACK, withoutCache: true, ...options }, clock, disturbed);
  t.teardown(() => api.close());
  return api;
}

/** How the claims differ from the Services at a revision, by default the latest. */
export async function claimFaults(kv: TestKv, at?: number): Promise<readonly string[]> {
  const revision = (at ?? (await kv.currentRevision())) as Revision;
  const read = async (segment: string): Promise<[string, KubernetesObject][]> => {
    const start = utf8(`/registry/${segment}/`);
    const { keyValues } = await kv.list({ start, end: prefixRangeEnd(start) }, { revision });
    return keyValues.map(({ key, value }) => [
      fromUtf8(key.subarray(start.length)),
      JSON.parse(fromUtf8(value) || '{}') as KubernetesObject,
    ]);
  };
  const claims = new Map([
    ...(await read('ipaddresses')),
    ...(await read('ranges/servicenodeports')),
  ]);
  const faults = [...claims].flatMap(([value, claim]) =>
    isHidden(claim) ? `hidden ${value}` : [],
  );
  for (const [path, object] of await read('services/specs')) {
    for (const value of heldBy(object)) {
      if (ownerOf(claims.get(value)) === path) claims.delete(value);
      else faults.push(`unclaimed ${value} of ${path}`);
    }
  }
  const leaked = [...claims.keys(), ...(await read('ranges/servicefences')).map(([path]) => path)];
  return [...faults, ...leaked.map((value) => `leaked ${value}`)];
}

/** The faults of one kind at any revision after `start`. */
export async function faultsSince(kv: TestKv, start: number, kind: RegExp): Promise<string[]> {
  const faults: string[] = [];
  for (let at = await kv.currentRevision(); at > start; at--) {
    faults.push(...(await claimFaults(kv, at)).filter((fault) => kind.test(fault)));
  }
  return faults;
}

/** Waits until the claims match the Services. */
export function untilSound(api: TestApi): Promise<void> {
  return api.until(async () => (await claimFaults(api.kv)).length === 0);
}
