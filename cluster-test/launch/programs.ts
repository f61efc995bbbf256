/** Runs Kubernetes' own programs from PATH, on loopback, for the duration of a test. */
import { spawnSync } from 'node:child_process';
import type { IncomingMessage } from 'node:http';
import { globalAgent } from 'node:https';
import { basename, resolve } from 'node:path';
import { open1 } from '../../apiserver/test-support/tls-client';
import { prepareKubeApiserver } from './kube-apiserver';
import { Workspace, type ProgramOptions } from './workspace';
import { Kubectl } from './kubectl';
import type { ProcessCluster } from './process-cluster';

/** A running kube-apiserver, accessed as an administrator. */
export interface KubeApiserver {
  readonly kubeconfig: string;
  readonly kubectl: Kubectl;
  /** Sends a GET, or a POST if there is a body. The caller consumes the response. */
  send(path: string, body?: object): Promise<IncomingMessage>;
  stop(): Promise<void>;
}

/** Owns the programs that it starts: a tap test, or a benchmark's equivalent. */
export interface Owner {
  teardown(cleanUp: () => unknown): void;
  fail(message: string, extra: { readonly log: string }): unknown;
}

/** The reason to skip a test that needs these programs, or false. */
export function missingPrograms(...names: readonly string[]): string | false {
  const missing = names.filter((name) => spawnSync(name, ['--version']).error !== undefined);
  return missing.length > 0 && `not on PATH: ${missing.join(', ')}`;
}

function failOnExit(t: Owner, program: string): ProgramOptions {
  return { onExit: (log) => t.fail(`${program} exited`, { log }) };
}

/** Starts a program, and returns how to stop it. An earlier exit fails the test. */
export function runDuringTest(
  t: Owner,
  [program = '', ...flags]: readonly string[],
  cwd?: string,
): () => Promise<void> {
  const workspace = new Workspace(basename(program));
  workspace.run(program, flags, { ...failOnExit(t, program), cwd });
  const stop = (): Promise<void> => workspace.close();
  t.teardown(stop);
  return stop;
}

/** Starts kube-apiserver on the storage that `flags` name, and waits until it is ready. */
export async function startKubeApiserver(
  t: Owner,
  flags: readonly string[],
): Promise<KubeApiserver> {
  const server = await prepareKubeApiserver([
    { name: 'admin', uid: '1', groups: ['system:masters'] },
  ]);
  const stop = (): Promise<void> => server.workspace.close();
  t.teardown(stop);
  await server.start(flags, failOnExit(t, 'kube-apiserver'));
  const headers = { authorization: 'Bearer admin', 'content-type': 'application/json' };
  const send: KubeApiserver['send'] = async (path, body) => {
    const posted = body && { method: 'POST', body: JSON.stringify(body) };
    return (await open1(server, { path, headers, agent: globalAgent, ...posted })).response;
  };
  const { kubeconfig } = server;
  return { kubeconfig, kubectl: new Kubectl(kubeconfig), send, stop };
}

/** Starts kube-controller-manager without a port, and returns how to stop it. */
export function runControllerManager(
  t: Owner,
  kubeconfig: string,
  flags: readonly string[] = [],
): () => Promise<void> {
  const own = ['--flex-volume-plugin-dir=volumes', ...flags];
  return runComponent(t, 'kube-controller-manager', kubeconfig, own);
}

/** Starts kube-scheduler without a port, and returns how to stop it. */
export function runScheduler(
  t: Owner,
  kubeconfig: string,
  flags: readonly string[] = [],
): () => Promise<void> {
  return runComponent(t, 'kube-scheduler', kubeconfig, flags);
}

function runComponent(
  t: Owner,
  program: string,
  kubeconfig: string,
  flags: readonly string[],
): () => Promise<void> {
  const command = [program, `--kubeconfig=${resolve(kubeconfig)}`, '--secure-port=0', ...flags];
  return runDuringTest(t, command);
}

/** The flags with which kube-apiserver stores its objects in a cluster's replicas. */
export function storageFlags(cluster: ProcessCluster): readonly string[] {
  const { etcd } = cluster.upFile();
  if (etcd === undefined) throw new Error('The cluster runs no replicas');
  return [
    `--etcd-servers=${etcd.endpoints}`,
    `--etcd-cafile=${etcd.ca}`,
    `--etcd-certfile=${etcd.cert}`,
    `--etcd-keyfile=${etcd.key}`,
  ];
}
