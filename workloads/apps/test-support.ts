/** A cluster with only the workload controllers. The test plays the kubelet, step by step. */
import type { Test } from 'tap';
import {
  isPodActive,
  isPodReady,
  keyIn,
  PODS,
  type Kind,
  type Pod,
  type StoredObject,
} from '../../apiserver/controllers';
import type { Json } from '../../apiserver/machinery/object';
import { formatTime } from '../../apiserver/machinery/time';
import { startSimulation } from '../test-support';

/** The labels of {@link templateOf}. */
export const SELECTOR = { matchLabels: { app: 'web' } };
/** The metadata of the workload under test. */
export const WEB = { name: 'web', namespace: 'default' };

/** A template whose Pods are told apart by their image. `broken` never becomes ready. */
export function templateOf(image: string, spec: object = {}) {
  const containers = [{ name: 'main', image }];
  return { metadata: { labels: SELECTOR.matchLabels }, spec: { containers, ...spec } };
}

/** The image of a Pod from {@link templateOf}. */
export function imageOf(pod: Pod): string {
  return pod.spec.containers[0]?.image ?? '';
}

/** Starts the cluster. Every write of the result waits until the controllers are idle. */
export async function startApps(t: Test) {
  const sim = await startSimulation(t, {
    controllers: ['deployment', 'replicaset', 'replicationcontroller', 'statefulset', 'daemonset'],
  });
  const { client } = sim;
  const list = <T extends StoredObject>(kind: Kind<T>) =>
    client.list(kind, { namespace: 'default' });
  async function get<T extends StoredObject>(kind: Kind<T>, name = 'web'): Promise<T> {
    const object = await client.get(kind, keyIn('default', name));
    if (object === undefined) throw new Error(`${kind.kind} ${name} does not exist`);
    return object;
  }
  async function patch<T extends StoredObject>(
    kind: Kind<T>,
    body: Json,
    name = 'web',
    subresource?: 'status',
  ) {
    const ref = { metadata: { name, namespace: 'default' } };
    await client.patch(kind, ref, body, subresource === undefined ? {} : { subresource });
    await sim.idle();
  }
  async function setReady(name: string, isReady = true) {
    const lastTransitionTime = formatTime(sim.clock.wallMs());
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime }];
    await patch(PODS, { status: { phase: 'Running', conditions } }, name, 'status');
  }
  return {
    ...sim,
    list,
    get,
    patch,
    setReady,
    async create<T extends StoredObject>(kind: Kind<T>, draft: object): Promise<T> {
      const created = await client.create(kind, { metadata: WEB, ...draft } as never);
      await sim.idle();
      return created;
    },
    async remove<T extends StoredObject>(kind: Kind<T>, name = 'web', options = {}) {
      await client.delete(kind, { metadata: { name, namespace: 'default' } }, options);
      await sim.idle();
    },
    /** Makes one Pod after another ready, and returns the Pods as they were before each step. */
    async startPods(): Promise<Pod[][]> {
      const steps = [];
      for (;;) {
        const pods = await list(PODS);
        steps.push(pods);
        const next = pods.find(
          (pod) => isPodActive(pod) && !isPodReady(pod) && imageOf(pod) !== 'broken',
        );
        if (next === undefined) return steps;
        await setReady(next.metadata.name);
      }
    },
    /** The messages of the Events about `web`. */
    async messages<T extends StoredObject>(kind: Kind<T>): Promise<string[]> {
      const events = await sim.events(await get(kind));
      return events.map(({ reason, message }) => `${reason ?? ''}: ${message ?? ''}`);
    },
    /** Whether 15 minutes pass without a write to a Pod or to an object of this kind. */
    async staysStill<T extends StoredObject>(kind: Kind<T>): Promise<boolean> {
      const state = async () => JSON.stringify([await list(kind), await list(PODS)]);
      const before = await state();
      await sim.advance(900_000);
      return before === (await state());
    },
  };
}
