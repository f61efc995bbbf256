/** The measured process: it stands for a test, and runs each step that its parent sends. */
import type { Keelson, KeelsonOptions } from '../../testing';

/** Starts the server, or creates a Deployment and waits until all its Pods are ready. */
export type Step =
  | { readonly kind: 'start'; readonly options: KeelsonOptions }
  | { readonly kind: 'deploy'; readonly replicas: number }
  | { readonly kind: 'kubeconfig' | 'stop' };

/** The reply to a step. */
export interface StepResult {
  readonly elapsedMs: number;
  readonly kubeconfigPath: string;
}

const DEPLOYMENTS = '/apis/apps/v1/namespaces/default/deployments';

let server: Keelson;

async function run(step: Step): Promise<void> {
  if (step.kind === 'deploy') return deploy(step.replicas);
  if (step.kind === 'stop') return server.stop();
  if (step.kind !== 'start') return;
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- the import is measured
  const { startKeelson } = require('../../testing') as typeof import('../../testing');
  server = await startKeelson(step.options);
}

async function deploy(replicas: number): Promise<void> {
  const name = `web-${replicas}`;
  const labels = { app: name };
  const resources = { requests: { cpu: '100m', memory: '64Mi' } };
  const containers = [{ name: 'web', image: 'web:1', resources }];
  const template = { metadata: { labels }, spec: { containers } };
  const spec = { replicas, selector: { matchLabels: labels }, template };
  const events = await server.fetch(
    `${DEPLOYMENTS}?watch=true&fieldSelector=metadata.name=${name}`,
  );
  const body = { metadata: { name }, spec };
  const created = await server.fetch(DEPLOYMENTS, { method: 'POST', body });
  if (!created.ok || events.body === null) throw new Error(await created.text());
  let text = '';
  for await (const chunk of events.body.pipeThrough(new TextDecoderStream())) {
    text = text.slice(-100) + chunk;
    if (new RegExp(`"readyReplicas":${replicas}\\b`).test(text)) return;
  }
  throw new Error('The watch ended before the Deployment was ready');
}

process.on('message', (step: Step) => {
  const beganMs = performance.now();
  // A rejection ends the process, which the parent reports.
  void run(step).then(() => {
    const elapsedMs = performance.now() - beganMs;
    const kubeconfigPath = step.kind === 'kubeconfig' ? server.kubeconfigPath : '';
    process.send?.({ elapsedMs, kubeconfigPath } satisfies StepResult);
  });
});
process.on('disconnect', () => process.exit());
