/** The real kube-apiserver and etcd, on loopback, without a controller manager. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { Agent } from 'node:https';
import { join } from 'node:path';
import { KUBERNETES_VERSIONS } from '../../../../apiserver/features';
import type { Target } from '../../../../apiserver/test-support/tls-client';
import { systemCode } from '../../../../base/node';
import { packageRoot } from '../../../../base/node/package-info';
import { etcdVersion, whyUnusable } from '../../etcd/etcd-oracle';
import {
  planEtcdCluster,
  startEtcd,
  startMember,
  type EtcdProcess,
} from '../../../launch/etcd-process';
import { prepareKubeApiserver, type TokenUser } from '../../../launch/kube-apiserver';
import type { Endpoint } from '../reads/connection';
import { writeFrontProxy } from './front-proxy';
import { sendOverHttp } from './send-over-http';
import { USERS, type Request, type Response, type Server, type ServerOptions } from './server';

/** By gate, the resources that are beta before keelson serves them, and their version then. */
const BETAS = [
  ['MutatingAdmissionPolicy', '/mutatingadmissionpolic', 'admissionregistration.k8s.io/v1beta1'],
  ['ClusterTrustBundle', '/clustertrustbundles', 'certificates.k8s.io/v1beta1'],
  ['PodCertificateRequest', '/podcertificaterequests', 'certificates.k8s.io/v1beta1'],
  ['DRADeviceTaintRules', '/devicetaintrules', 'resource.k8s.io/v1beta2'],
  ['StorageVersionMigrator', '/storageversionmigrations', 'storagemigration.k8s.io/v1beta1'],
] as const;

const ON_PATH = 'kube-apiserver';

const ON_CONDA_FORGE: readonly string[] = ['1.32', '1.33', '1.34'];

/** The versions that conda-forge has, and any other that is in `.cache`. */
export const REFERENCE_VERSIONS = KUBERNETES_VERSIONS.filter(
  (each) =>
    ON_CONDA_FORGE.includes(each) || existsSync(join(packageRoot(), `.cache/kubernetes-${each}`)),
);

/** A real kube-apiserver of one minor version. */
export interface ReferenceBinary {
  readonly command: string;
  /** The Kubernetes version, such as `1.34.3`. */
  readonly version: string;
  /** Why it cannot run, for tap. */
  readonly skip: string | false;
}

/** Looks on PATH and in `.cache/kubernetes-MINOR`. */
export function findReference(minor: string): ReferenceBinary {
  const prefix = `.cache/kubernetes-${minor}`;
  for (const command of [join(packageRoot(), prefix, 'bin', ON_PATH), ON_PATH]) {
    const version = referenceVersion(command);
    if (version?.startsWith(`${minor}.`)) {
      return { command, version, skip: whyUnusable('etcd') ?? false };
    }
  }
  const install = ON_CONDA_FORGE.includes(minor)
    ? `micromamba create -p ./${prefix} -c conda-forge kubernetes-server=${minor}`
    : `put it in ./${prefix}/bin`;
  return {
    command: ON_PATH,
    version: minor,
    skip: `kube-apiserver ${minor} is missing: ${install}`,
  };
}

/** The version of a kube-apiserver, such as `1.34.3`; undefined if there is no such program. */
export function referenceVersion(command = ON_PATH): string | undefined {
  const { error, stdout } = spawnSync(command, ['--version'], { encoding: 'utf8' });
  return error === undefined ? /\d+\.\d+\.\d+/.exec(stdout)?.[0] : undefined;
}

/** Options of the real server. */
export interface ReferenceOptions extends ServerOptions {
  /** The store must answer progress requests, or the server sends no initial events. */
  readonly needsProgress?: boolean;
  /** The first must be the administrator. */
  readonly users?: readonly [TokenUser, ...TokenUser[]];
  readonly flags?: readonly string[];
}

/** The real server, which can also be reached directly. */
export interface ReferenceServer extends Server {
  readonly endpoint: Endpoint;
}

/** Starts an empty server with these feature gates enabled, and resolves when it is ready. */
export async function startReference(
  featureGates: readonly string[],
  command = ON_PATH,
  {
    hasFlowControl = false,
    needsProgress = false,
    users = USERS,
    flags: added = [],
  }: ReferenceOptions = {},
): Promise<ReferenceServer> {
  const etcd = await startStore(needsProgress);
  const launch = await prepareKubeApiserver(users);
  const betas = BETAS.filter(([gate]) => featureGates.includes(gate));
  const flags = [
    `--etcd-servers=${etcd.url}`,
    `--feature-gates=${featureGates.map((gate) => `${gate}=true`).join(',')}`,
    '--allow-privileged',
    // A Service then resolves to its endpoints, so no cluster IP is ever dialled.
    '--enable-aggregator-routing',
    `--enable-priority-and-fairness=${String(hasFlowControl)}`,
    ...betas.map(([, , version]) => `--runtime-config=${version}=true`),
    ...(await writeFrontProxy(launch.workspace.directory)),
    ...added,
  ];
  const agent = new Agent({ keepAlive: true });
  const server: ReferenceServer = {
    endpoint: { url: launch.url, tls: { ca: launch.authority }, token: USERS[0].name },
    send: (request) => {
      const beta = betas.find(([, path]) => request.path.includes(path))?.[2];
      const sent =
        beta === undefined
          ? sendOverHttp(agent, launch, request)
          : sendAsBeta(agent, launch, request, beta);
      return sent.catch(asPanic);
    },
    async close() {
      agent.destroy();
      await launch.workspace.close();
      await etcd.close();
    },
  };
  try {
    await launch.start(flags, { command });
    return server;
  } catch (error) {
    await server.close();
    throw error;
  }
}

/** Whether kube-apiserver asks the etcd on PATH for progress: from 3.4.31 and 3.5.13. */
export function hasEtcdProgress(): boolean {
  const [, minor = 0, patch = 0] = (etcdVersion('etcd') ?? '').split('.').map(Number);
  return minor > 5 || patch >= (minor === 5 ? 13 : 31);
}

/** `keelson etcd` stands in for an etcd that is too old, such as that of Debian 12. */
async function startStore(needsProgress: boolean): Promise<EtcdProcess> {
  if (!needsProgress || hasEtcdProgress()) return startEtcd('etcd', progressFlags());
  const leadingArgs = [join(packageRoot(), 'dist/bin/keelson.js'), 'etcd'];
  return startMember(await planEtcdCluster(1), 0, { command: process.execPath, leadingArgs });
}

/**
 * A watch without a resourceVersion waits for the cache to reach etcd's revision. Before 3.4.31,
 * etcd reports that only periodically, so the watch would fail after any write to another resource.
 */
function progressFlags(): readonly string[] {
  const flag = '--experimental-watch-progress-notify-interval';
  const { stdout, stderr } = spawnSync('etcd', ['--help'], { encoding: 'utf8' });
  return `${stdout}${stderr}`.includes(flag) ? [`${flag}=500ms`] : [];
}

/** A panic in a handler closes the connection, and the server goes on. */
function asPanic(error: unknown): Response {
  if (systemCode(error) !== 'ECONNRESET') throw error;
  return { code: 500, warnings: [], text: 'kube-apiserver closed the connection' };
}

/** Sends a request for a stable resource to its beta version, and drops what only that has. */
async function sendAsBeta(
  agent: Agent,
  target: Target,
  request: Request,
  beta: string,
): Promise<Response> {
  const stable = beta.replace(/beta\d$/, '');
  const response = await sendOverHttp(agent, target, {
    ...request,
    path: request.path.replace(stable, beta),
    body: request.body.replaceAll(stable, beta),
  });
  const text = response.text.replace(/"(pkixPublicKey|proofOfPossession)":null,/g, '');
  return { ...response, text: text.replaceAll(beta, stable) };
}
