/** Runs a group of kubectl commands in a namespace of its own. */
import type { CommandResult, Kubectl } from '../../launch/kubectl';
import { eventually } from '../../launch/process-cluster';
import type { KubectlCase, KubectlGroup } from './kubectl-case';

/** The namespace placeholder. Matched as a whole word, since base64 data may contain "NS". */
const NAMESPACE = /\bNS\b/g;

/** The objects that the commands use, and a Node named after the namespace. */
function fixture(namespace: string): string {
  const labels = { app: 'web' };
  const containers = [{ name: 'nginx', image: 'nginx' }];
  const template = { metadata: { labels }, spec: { containers } };
  const core = (kind: string, name: string, more: object): object => ({
    apiVersion: 'v1',
    kind,
    metadata: { name, namespace, labels },
    ...more,
  });
  return JSON.stringify({
    apiVersion: 'v1',
    kind: 'List',
    items: [
      { apiVersion: 'v1', kind: 'Node', metadata: { name: namespace } },
      core('ConfigMap', 'c', { data: { key: 'value' } }),
      core('Pod', 'p', { spec: { containers } }),
      core('Service', 's', { spec: { selector: labels, ports: [{ port: 80 }] } }),
      {
        ...core('Deployment', 'web', {}),
        apiVersion: 'apps/v1',
        spec: { replicas: 2, selector: { matchLabels: labels }, template },
      },
    ],
  });
}

/** A command's result, and how it differs from the expected one. */
export interface CaseResult extends CommandResult {
  readonly command: string;
  /** Empty if the case passed. */
  readonly complaints: readonly string[];
}

/** Creates the objects, then runs the group's commands in order. */
export async function runGroup(
  kubectl: Kubectl,
  group: KubectlGroup,
  { namespace, minor }: { readonly namespace: string; readonly minor: number },
): Promise<readonly CaseResult[]> {
  await kubectl.ok(['create', 'namespace', namespace]);
  // A controller creates the service account, and pods are rejected until then.
  const account = ['get', 'serviceaccount', 'default', '-n', namespace];
  await eventually('it has its account', async () => (await kubectl.run(account)).exitCode === 0);
  await kubectl.ok(['create', '-f', '-'], fixture(namespace));
  const running = ['--subresource=status', '-p', '{"status":{"phase":"Running"}}'];
  await kubectl.ok(['patch', 'pod', 'p', '-n', namespace, ...running]);
  const results: CaseResult[] = [];
  for (const each of group.cases) {
    if (minor < (each.since ?? 0)) continue;
    const words = [...each.command.replaceAll(NAMESPACE, namespace).matchAll(/'([^']*)'|\S+/g)];
    const args = words.map(([word, quoted]) => quoted ?? word);
    const result = await kubectl.run(
      ['-n', namespace, ...args],
      each.input?.replaceAll(NAMESPACE, namespace),
    );
    results.push({ ...result, command: each.command, complaints: judge(each, result, namespace) });
  }
  return results;
}

function judge(expected: KubectlCase, result: CommandResult, namespace: string): string[] {
  const complaints: string[] = [];
  const [stdout, stderr] = [result.stdout, result.stderr].map((text) =>
    text.replaceAll(namespace, 'NS'),
  ) as [string, string];
  const { prints = /^$/, warns = /^$/, refused } = expected;
  const exitCode = expected.exitCode ?? (refused === undefined ? 0 : 1);
  if (!prints.test(stdout)) complaints.push(`standard output is no ${String(prints)}`);
  if (result.exitCode !== exitCode) complaints.push(`it ended with ${String(result.exitCode)}`);
  if (refused === undefined ? !warns.test(stderr) : !stderr.includes(refused)) {
    complaints.push(`standard error is not ${refused ?? String(warns)}`);
  }
  return complaints;
}
