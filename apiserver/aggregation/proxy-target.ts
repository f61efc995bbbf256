/** Finds the Pod and port that a `proxy` request names as `[SCHEME:]NAME[:PORT]`. */
import type { Random } from '../../base/ports/random';
import { numberAt, objectsAt, textAt } from '../machinery/fields';
import type { GroupResource, JsonObject } from '../machinery/object';
import {
  badRequest,
  notFound,
  notImplemented,
  quoted,
  serviceUnavailable,
} from '../machinery/status';
import type { Storage } from '../storage';
import { podEndpoint, runsProcess, type Endpoint, type ProcessPods } from '../webhook';

export interface ProxyTargetOptions {
  readonly pods: ProcessPods;
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly random: Random;
}

/** A Pod with the port to connect to. */
interface Candidate {
  readonly pod: JsonObject;
  readonly port: number;
}

/** Reads a core object of the request's namespace. */
type Find = (resource: string, name: string) => Promise<JsonObject | undefined>;

/** Rejects with Kubernetes' errors, and with a 501 if the Pod is simulated. */
export async function proxyTarget(
  { pods, storageOf, random }: ProxyTargetOptions,
  { resource, namespace, name: id }: Readonly<Record<'resource' | 'namespace' | 'name', string>>,
  signal: AbortSignal,
): Promise<{ readonly endpoint: Endpoint; readonly isPlain: boolean }> {
  const parts = id.split(':');
  const [scheme = '', name = '', port = ''] = parts.length < 3 ? ['', ...parts] : parts;
  if (parts.length > 3 || name === '' || !['', 'http', 'https'].includes(scheme)) {
    throw badRequest(`invalid ${resource.slice(0, -1)} request ${quoted(id)}`);
  }
  const find: Find = async (resource, name) => {
    const storage = storageOf({ group: '', resource });
    return (await storage.get(`${namespace}/${name}`, { kind: 'consistent' }, signal))?.object;
  };
  const isPlain = scheme !== 'https';
  const candidates =
    resource === 'pods'
      ? [podCandidate(await mustFind(find, 'pods', name), port, isPlain)]
      : await serviceCandidates(find, name, port);
  if (candidates.length === 0) {
    throw serviceUnavailable(`no endpoints available for service ${quoted(id)}`);
  }
  const real = candidates.filter(({ pod }) => runsProcess(pods, pod));
  if (real.length === 0) {
    const why = 'keelson simulates this Pod; to run it, start keelson with --image';
    throw notImplemented(`${resource}/proxy is not supported: ${why}`);
  }
  // At the shared level, a replica is Ready although only another one has a process.
  const running = real.filter(({ pod }) => pods.hasProcess(textAt(pod, 'status', 'podIP')));
  const picked = random.pick(running.length > 0 ? running : real);
  const host = textAt(picked.pod, 'status', 'podIP');
  if (host === '') throw badRequest('address not allowed');
  return { endpoint: podEndpoint(pods, { host, port: picked.port }), isPlain };
}

async function mustFind(find: Find, resource: string, name: string): Promise<JsonObject> {
  const object = await find(resource, name);
  if (object === undefined) throw notFound({ group: '', resource }, name);
  return object;
}

function podCandidate(pod: JsonObject, port: string, isPlain: boolean): Candidate {
  if (port === '') {
    const [first] = objectsAt(pod, 'spec', 'containers').flatMap((c) => objectsAt(c, 'ports'));
    return { pod, port: numberAt(first, 'containerPort') ?? (isPlain ? 80 : 443) };
  }
  if (!/^\d+$/.test(port) || Number(port) < 1 || Number(port) > 65_535) {
    throw serviceUnavailable(`error trying to reach service: invalid port ${quoted(port)}`);
  }
  return { pod, port: Number(port) };
}

/** k8s: only Endpoints count, and only addresses that belong to a Pod of the same namespace. */
async function serviceCandidates(find: Find, name: string, port: string): Promise<Candidate[]> {
  const portName = /^\d+$/.test(port) ? await servicePortName(find, name, Number(port)) : port;
  const subsets = objectsAt(await mustFind(find, 'endpoints', name), 'subsets');
  if (subsets.length === 0) {
    throw serviceUnavailable(`no endpoints available for service ${quoted(name)}`);
  }
  const candidates: Candidate[] = [];
  for (const subset of subsets) {
    const named = objectsAt(subset, 'ports').find((each) => textAt(each, 'name') === portName);
    const port = numberAt(named, 'port');
    if (port === undefined) continue;
    for (const address of objectsAt(subset, 'addresses')) {
      const podName = textAt(address, 'targetRef', 'name');
      const pod = podName === '' ? undefined : await find('pods', podName);
      if (pod && textAt(pod, 'status', 'podIP') === address['ip']) candidates.push({ pod, port });
    }
  }
  return candidates;
}

async function servicePortName(find: Find, name: string, port: number): Promise<string> {
  const ports = objectsAt(await mustFind(find, 'services', name), 'spec', 'ports');
  const found = ports.find((each) => each['port'] === port);
  if (found !== undefined) return textAt(found, 'name');
  throw serviceUnavailable(`no service port ${port} found for service ${quoted(name)}`);
}
