/** `keelson up` in a process of its own, with only the controllers that kube-apiserver runs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { FeatureSettings } from '../../../../apiserver/features';
import type { Target } from '../../../../apiserver/test-support/tls-client';
import { packageRoot } from '../../../../base/node/package-info';
import { tokenFileText, type TokenUser } from '../../../launch/kube-apiserver';
import { Workspace } from '../../../launch/workspace';
import { sendOverHttp } from './send-over-http';
import { USERS, type Server } from './server';

/** A durable server has `keelson up`'s three replicas and its other defaults. */
export type ServerKind = 'memory' | 'durable';

/** How `keelson up` starts. */
export interface UpOptions {
  readonly kind: ServerKind;
  readonly features: FeatureSettings;
  /** Must include the administrator of `USERS`. */
  readonly users: readonly TokenUser[];
  readonly flags: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

interface Kubeconfig {
  readonly clusters: readonly [
    { cluster: Record<'server' | 'certificate-authority-data', string> },
  ];
}

const CONTROLLERS = ['api-services', 'definition-names', 'definition-removal'];

/** Starts the program, which ends with the workspace. Resolves with its address when it serves. */
export async function runKeelsonUp(
  workspace: Workspace,
  { kind, features, users, flags, env = {} }: UpOptions,
): Promise<Target & { readonly url: string }> {
  writeFileSync(join(workspace.directory, 'tokens.csv'), tokenFileText(users));
  const program = workspace.run(
    process.execPath,
    [
      join(packageRoot(), 'dist/bin/keelson.js'),
      'up',
      ...(kind === 'memory' ? ['--memory'] : []),
      '--port=0',
      '--data-dir=data',
      '--token-file=tokens.csv',
      `--controllers=${CONTROLLERS.join()}`,
      // As on the kube-apiserver of the comparison, so that no controller writes FlowSchemas.
      '--enable-priority-and-fairness=false',
      ...featureFlags(features),
      ...flags,
    ],
    { env },
  );
  const target = (): Target & { readonly url: string } => {
    const text = readFileSync(join(workspace.directory, 'data/kubeconfig'), 'utf8');
    const [{ cluster }] = (parse(text) as Kubeconfig).clusters;
    const authority = Buffer.from(cluster['certificate-authority-data'], 'base64').toString();
    return { url: cluster.server, port: Number(new URL(cluster.server).port), authority };
  };
  await program.ready(async () => {
    const request = { method: 'GET', path: '/readyz', headers: {}, body: '' };
    const { code, text } = await sendOverHttp(new Agent(), target(), request);
    if (code !== 200) throw new Error(text);
  });
  return target();
}

/** Starts an empty durable cluster, to be sent the requests that `startKeelson` gets. */
export async function startDurable(features: FeatureSettings): Promise<Server> {
  const workspace = new Workspace('durable');
  const target = await runKeelsonUp(workspace, {
    kind: 'durable',
    features,
    users: USERS,
    flags: [],
  });
  const agent = new Agent({ keepAlive: true });
  return {
    frontProxyCa: readFileSync(join(workspace.directory, 'data/pki/front-proxy-ca.crt'), 'utf8'),
    send: (request) => sendOverHttp(agent, target, request),
    async close() {
      agent.destroy();
      await workspace.close('SIGTERM');
    },
  };
}

function featureFlags({ kubernetesVersion, featureGates = {} }: FeatureSettings): string[] {
  return [
    ...(kubernetesVersion === undefined ? [] : [`--kubernetes-version=${kubernetesVersion}`]),
    ...Object.entries(featureGates).map(([gate, isOn]) => `--feature-gates=${gate}=${isOn}`),
  ];
}
