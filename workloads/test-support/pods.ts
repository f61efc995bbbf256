/** A simulation of Nodes and Pods alone, with shorthands for the tests of scheduler and kubelet. */
import { keyIn, PODS, type Container, type Pod, type PodSpec } from '../../apiserver/controllers';
import type { PodRuleSpec, PodRuleStatus } from '../rules';
import { startSimulation, type Simulation, type SimulationOptions } from '.';

/** A container that is valid without more. */
export const APP: Container = { name: 'app', image: 'shop/app:1' };

/** Each call resolves once the controllers are idle. Pods are in the namespace `default`. */
export interface PodSimulation extends Simulation {
  readonly run: (name: string, spec?: Partial<PodSpec>, metadata?: object) => Promise<Pod>;
  readonly pod: (name: string) => Promise<Pod>;
  readonly exists: (name: string) => Promise<boolean>;
  /** Resolves with the function that removes the rule. */
  readonly rule: (spec: PodRuleSpec) => Promise<() => Promise<unknown>>;
  readonly node: (name: string, verb: 'fail' | 'recover') => Promise<unknown>;
  /** The Pod's Events as `Reason: message`. */
  readonly story: (name: string) => Promise<string[]>;
}

/** Starts Nodes, scheduler and kubelet, with Pod rules enabled. */
export async function startPodSimulation(
  t: Parameters<typeof startSimulation>[0],
  options: SimulationOptions = {},
): Promise<PodSimulation> {
  const sim = await startSimulation(t, {
    controllers: ['nodes', 'node-lifecycle', 'scheduler', 'kubelet'],
    ...options,
    server: { control: { faults: true }, ...options.server },
  });
  const { client, idle } = sim;
  const find = async (name: string): Promise<Pod | undefined> => {
    await idle();
    return client.get(PODS, keyIn('default', name));
  };
  const pod = async (name: string): Promise<Pod> => {
    const found = await find(name);
    if (found === undefined) throw new Error(`Pod ${name} does not exist`);
    return found;
  };
  const control = async (method: string, path: string, body: object = {}): Promise<unknown> => {
    const result = await client.send({ method, path: `/keelson/v1/${path}`, body: { ...body } });
    await idle();
    return result;
  };
  return {
    ...sim,
    pod,
    exists: async (name) => (await find(name)) !== undefined,
    run: async (name, spec, metadata) => {
      await client.create(PODS, {
        metadata: { name, namespace: 'default', ...metadata },
        spec: { containers: [APP], ...spec },
      });
      return pod(name);
    },
    rule: async (spec) => {
      const { id } = (await control('POST', 'pod-rules', spec)) as PodRuleStatus;
      return () => control('DELETE', `pod-rules/${id}`);
    },
    node: (name, verb) => control('POST', `nodes/${name}/${verb}`),
    story: async (name) => {
      await idle();
      const events = await sim.events({ metadata: { name } });
      return events.map(({ reason = '', message = '' }) => `${reason}: ${message}`);
    },
  };
}
