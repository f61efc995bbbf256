/**
 * Random Pods, rules, edits and Node failures. The API server must accept every status that the
 * kubelet writes, the controllers must come to rest after each step, and once all causes of failure
 * are gone, every Pod must be ready or have ended.
 */
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { SeededRandom, type Random } from '../../base/ports/random';
import {
  isPodReady,
  isPodTerminal,
  PODS,
  SECRETS,
  type Pod,
  type PodSpec,
} from '../../apiserver/controllers';
import type { PodRuleSpec } from '../rules';
import { startPodSimulation } from '../test-support/pods';

const SEEDS = isLongRun ? 20 : 2;
const STEPS = 80;
const IMAGES = ['one:1', 'two:1', 'three:1'];

function randomSpec(random: Random): Partial<PodSpec> {
  const maybe = (fields: object) => (random.below(4) === 0 ? fields : {});
  const retry = [{ action: 'Restart', exitCodes: { operator: 'In', values: [1] } }];
  const container = (name: string) => ({
    name,
    image: random.pick(IMAGES),
    ...maybe({ envFrom: [{ secretRef: { name: 'late' } }] }),
    ...maybe({ resources: { requests: { cpu: '100m' } } }),
    ...maybe({ restartPolicy: random.pick(['Always', 'Always', 'Never', 'OnFailure']) }),
    ...(random.below(8) === 0 ? { restartPolicy: 'Never', restartPolicyRules: retry } : {}),
  });
  return {
    restartPolicy: random.pick(['Always', 'Never', 'OnFailure'] as const),
    initContainers: ['i0', 'i1'].slice(random.below(3)).map(container),
    containers: ['c0', 'c1'].slice(0, 1 + random.below(2)).map(container),
    ...maybe({ activeDeadlineSeconds: 100 }),
  };
}

function randomRule(random: Random): PodRuleSpec {
  const ms = random.pick([0, 500, 20_000]);
  const match = random.pick([
    { image: random.pick(IMAGES) },
    { container: random.pick(['i1', 'c0']) },
  ]);
  const actions: PodRuleSpec[] = [
    { action: 'crash', ms, logs: 'failed' },
    { action: 'out-of-memory', times: 2 },
    { action: 'succeed', ms },
    { action: 'slow-start', ms },
    { action: 'slow-stop', ms },
    { action: 'pull-error' },
    { action: 'never-ready' },
    { action: 'run', logs: 'running' },
    { action: 'manual' },
  ];
  return { ...random.pick(actions), match };
}

for (let seed = 0; seed < SEEDS; seed++) {
  void t.test(`seed ${seed}`, async (t) => {
    const random = new SeededRandom(`pods-${seed}`);
    const sim = await startPodSimulation(t);
    const { client } = sim;
    const removers: (() => Promise<unknown>)[] = [];
    const pods = () => client.list(PODS, { namespace: 'default' });
    await sim.run('first');
    for (let step = 0; step < STEPS; step++) {
      const name = `pod-${step}`;
      const pod = random.pick(await pods());
      const containers = [{ name: 'c0', image: random.pick(IMAGES) }];
      const ephemeralContainers = [{ name, image: random.pick(IMAGES) }];
      const edit = (spec: object, subresource?: string) =>
        client.patch(
          PODS,
          pod,
          { spec: { ...spec } },
          { type: 'strategic', ...(subresource && { subresource }) },
        );
      const isFirst = pod.metadata.name === 'first';
      await random.pick<() => Promise<unknown>>([
        () => sim.run(name, randomSpec(random)),
        () => sim.run(name, randomSpec(random)),
        async () => removers.push(await sim.rule(randomRule(random))),
        async () => removers.shift()?.(),
        async () => isFirst || edit({ containers }),
        () => edit({ ephemeralContainers }, 'ephemeralcontainers'),
        async () => isFirst || client.delete(PODS, pod),
        () => sim.node('keelson-node-2', random.pick(['fail', 'recover'] as const)),
        () => sim.advance(random.pick([300, 15_000, 120_000])),
      ])();
      await sim.idle();
    }
    for (const remove of removers) await remove();
    await client.create(SECRETS, { metadata: { namespace: 'default', name: 'late' } });
    await sim.node('keelson-node-2', 'recover');
    const hasExited = ({ status }: Pod) =>
      status.phase === 'Running' &&
      status.containerStatuses?.every(({ ready, state }) => ready || state?.terminated);
    const stuck = (await pods()).filter(
      (pod) => !isPodReady(pod) && !isPodTerminal(pod) && !hasExited(pod),
    );
    t.same(stuck, []);
    t.same(sim.warnings, []);
  });
}
