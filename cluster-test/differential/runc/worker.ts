/** Runs the cases in a folder under keelson, as this process's user, and prints their outcomes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Pod } from '../../../apiserver/controllers';
import { pollUntil } from '../../../base/test-support/wait';
import { startKeelson } from '../../../testing';
import type { Case } from './cases';
import type { Outcome } from './judge';

type Keelson = Awaited<ReturnType<typeof startKeelson>>;

const NAMESPACE = '/api/v1/namespaces/default';

function failureOf({ status }: Pod): string | undefined {
  const { initContainerStatuses = [], containerStatuses = [] } = status;
  return [...initContainerStatuses, ...containerStatuses]
    .map(({ state }) => JSON.stringify(state))
    .find((state) => /"reason":"\w*Error"/.test(state));
}

async function run(k: Keelson, { name, spec: own }: Pick<Case, 'name' | 'spec'>) {
  const spec = { ...own, restartPolicy: 'Never', automountServiceAccountToken: false };
  await k.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec });
  const hasEnded = (pod: Pod) => pod.status.phase === 'Succeeded' || failureOf(pod) !== undefined;
  const pod = await k.waitFor({ resource: 'pods', name }, hasEnded, { timeoutMs: 60_000 });
  const log = await k.fetch(`${NAMESPACE}/pods/${name}/log?container=main`);
  const output = await log.text();
  await (await k.fetch(`${NAMESPACE}/pods/${name}`, { method: 'DELETE' })).text();
  return { failure: failureOf(pod), output: log.ok ? output : '' };
}

/** Pods with the same difference share a finding, so this reads the Events behind it. */
async function findingsOf(k: Keelson, name: string): Promise<readonly string[]> {
  const selector = `reason=ProcessLimitation,involvedObject.name=${name}`;
  const response = await k.fetch(`${NAMESPACE}/events?fieldSelector=${selector}`);
  const { items } = (await response.json()) as { items: { message: string; action?: string }[] };
  return items.map(
    ({ message, action }) => `${action === 'SkipCheck' ? 'false-pass' : 'limitation'}: ${message}`,
  );
}

async function main(folder: string): Promise<void> {
  const cases = JSON.parse(readFileSync(join(folder, 'cases.json'), 'utf8')) as Case[];
  const k = await startKeelson({ imageArchives: [join(folder, 'images.tar')] });
  try {
    const source = { apiVersion: 'v1', metadata: { name: 'source' } };
    await k.apply({ ...source, kind: 'Secret', stringData: { key: 'value' } });
    await k.apply({ ...source, kind: 'ConfigMap', data: { key: 'value' } });
    const outcomes: Record<string, Outcome> = {};
    const queue = cases.values();
    const drain = async (): Promise<void> => {
      for (const each of queue) outcomes[each.name] = { ...(await run(k, each)), findings: [] };
    };
    await Promise.all([drain(), drain(), drain()]);
    // The Event about this Pod's limit follows those of all cases.
    const last = {
      name: 'main',
      image: cases[0]?.image.name,
      command: ['sh'],
      resources: { limits: { cpu: '10m' } },
    };
    await run(k, { name: 'last', spec: { containers: [last] } });
    await pollUntil(async () => (await findingsOf(k, 'last')).length > 0);
    for (const [name, outcome] of Object.entries(outcomes))
      outcomes[name] = { ...outcome, findings: await findingsOf(k, name) };
    process.stdout.write(JSON.stringify(outcomes));
  } finally {
    await k.stop();
  }
}

void main(process.argv[2] ?? '');
