/**
 * Operators built on three client libraries, each with its own CRD, run on one cluster. They must
 * converge after creates, updates, write conflicts and an API server restart, and remove their
 * finalizers on deletion.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { installedFixture } from '../../launch/fixtures/install';
import { eventually, ProcessCluster } from '../../launch/process-cluster';
import { definitionOf, GROUP } from './definition';
import { Deployment } from './deployment';

t.setTimeout(300_000);

/** The program of each kind's operator. */
const programs = {
  Site: join(installedFixture('operators'), 'framework-operator.mjs'),
  Cache: join(__dirname, 'informer-operator.js'),
  Queue: join(installedFixture('operators'), 'fluent-operator.mjs'),
} as const;

t.test('operators reconcile their own kinds (K43, K57, K89, T15)', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => cluster.destroy());
  const kubectl = cluster.kubectl();
  const { kubeconfig } = cluster.upFile();

  const operators = Object.entries(programs).map(([kind, program]) => {
    const file = join(cluster.dataDir, `${kind}.yaml`);
    writeFileSync(file, JSON.stringify(definitionOf(kind)));
    const operator = new Deployment(program, { KUBECONFIG: kubeconfig, DEFINITION: file, GROUP });
    t.teardown(() => operator.stop());
    return { kind, file, operator, name: `${kind.toLowerCase()}/a` };
  });
  type Operator = (typeof operators)[number];
  const each = (deed: (operator: Operator) => Promise<unknown>): Promise<unknown> =>
    Promise.all(operators.map(deed));

  const resize = (name: string, size: number): Promise<string> =>
    kubectl.ok(['patch', name, '--type=merge', '-p', `{"spec":{"size":${String(size)}}}`]);
  const isAtRest = async (name: string): Promise<void> => {
    const generation = await kubectl.ok(['get', name, '-o', 'jsonpath={.metadata.generation}']);
    const seen = `--for=jsonpath={.status.observedGeneration}=${generation}`;
    await kubectl.ok(['wait', name, seen, '--timeout=60s']);
  };

  const object = (kind: string, size: number): object => ({
    apiVersion: `${GROUP}/v1`,
    kind,
    metadata: { name: 'a' },
    spec: { size },
  });

  await t.test('create and update', () =>
    each(async ({ kind, file, name }) => {
      // An operator may be creating the same CRD at this moment.
      const apply = ['apply', '-f', file];
      await eventually('it is defined', async () => (await kubectl.run(apply)).exitCode === 0);
      const definition = `crd/${kind.toLowerCase()}s.${GROUP}`;
      await kubectl.ok(['wait', definition, '--for=condition=Established', '--timeout=60s']);
      await kubectl.ok(['create', '-f', '-'], JSON.stringify(object(kind, 1)));
      await isAtRest(name);
      await resize(name, 2);
      await isAtRest(name);
    }),
  );

  await t.test('write conflicts, and fields taken by another manager', async () => {
    const settings = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } };
    const taken = JSON.stringify({ ...settings, data: { size: 'mine' } });
    await kubectl.ok(['apply', '--server-side', '--force-conflicts', '-f', '-'], taken);
    await each(async ({ kind, name, operator }) => {
      const items = Array.from({ length: 20 }, (_, size) => object(kind, size));
      const rush = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
      await eventually(`${kind} gets a 409`, async () => {
        // This write may itself get a conflict.
        await kubectl.run(['replace', '-f', '-'], rush);
        return /\b409\b/.test(operator.output) || undefined;
      });
      await isAtRest(name);
      await resize(name, 3);
      await isAtRest(name);
    });
    t.equal(await kubectl.ok(['get', 'cm', 'a', '-o', 'jsonpath={.data.size}']), '3');
  });

  await t.test('the API server is killed', async () => {
    const server = cluster.upFile().processes.find(({ role }) => role === 'apiserver');
    process.kill(server?.pid ?? 0, 'SIGKILL');
    await eventually('it serves again', async () => {
      const { exitCode } = await kubectl.run(['get', '--raw', '/readyz']);
      return exitCode === 0 || undefined;
    });
    await each(async ({ name }) => {
      await resize(name, 4);
      await isAtRest(name);
    });
  });

  await t.test('delete', () =>
    each(async ({ name, operator }) => {
      await kubectl.ok(['delete', name, '--timeout=60s']);
      t.match(operator.output, 'cleaned up after a');
    }),
  );
  // The queue operator's ConfigMap is owned by its Queue, so it is garbage collected.
  await kubectl.ok(['wait', 'cm/a', '--for=delete', '--timeout=60s']);
});
