/** Runs Kubernetes' own programs from PATH, on loopback, for the duration of a test. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createSigningKey, publicKeyOf } from '../../base/node';
import { startGuarded } from '../../runtime/etcd/snapshot/guarded';
import { freePorts, waitFor } from '../harness/processes';
import { Kubectl } from '../process/kubectl';
import type { ProcessCluster } from '../process/process-cluster';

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

/** Starts a program in `cwd`, and returns how to stop it. An earlier exit fails the test. */
export function runDuringTest(
  t: Owner,
  command: readonly string[],
  cwd: string,
): () => Promise<void> {
  const program = startGuarded(command, { cwd, env: process.env });
  let isStopped = false;
  void program.exited.then(({ stderr }) => {
    if (!isStopped) t.fail(`${String(command[0])} exited`, { log: stderr.slice(-2000) });
  });
  const stop = (): Promise<void> => {
    isStopped = true;
    return program.kill();
  };
  t.teardown(stop);
  return stop;
}

/** Starts kube-apiserver on the storage that `flags` name, and waits until it is ready. */
export async function startKubeApiserver(
  t: Owner,
  flags: readonly string[],
): Promise<KubeApiserver> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-kube-apiserver-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const [port = 0] = await freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  writeCredentials(directory, url);
  const command = [
    'kube-apiserver',
    `--secure-port=${port}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    '--authorization-mode=RBAC',
    '--service-cluster-ip-range=10.96.0.0/12',
    '--cert-dir=.',
    '--token-auth-file=tokens.csv',
    '--service-account-key-file=signing.pub',
    '--service-account-signing-key-file=signing.key',
    '--service-account-issuer=https://kubernetes.default.svc',
    ...flags,
  ];
  const stop = runDuringTest(t, command, directory);
  const send: KubeApiserver['send'] = (path, body) =>
    new Promise((resolve, reject) => {
      const options = {
        method: body === undefined ? 'GET' : 'POST',
        headers: { authorization: 'Bearer admin', 'content-type': 'application/json' },
        ca: readFileSync(join(directory, 'apiserver.crt')),
      };
      request(url + path, options, resolve)
        .on('error', reject)
        .end(JSON.stringify(body));
    });
  await waitFor('kube-apiserver is ready', async () => {
    const { statusCode } = (await send('/readyz')).resume();
    if (statusCode !== 200) throw new Error(`/readyz returned ${String(statusCode)}`);
  });
  const kubeconfig = join(directory, 'kubeconfig');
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
  const directory = mkdtempSync(join(tmpdir(), `keelson-${program}-`));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const command = [program, `--kubeconfig=${resolve(kubeconfig)}`, '--secure-port=0', ...flags];
  return runDuringTest(t, command, directory);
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

function writeCredentials(directory: string, server: string): void {
  const key = createSigningKey();
  const name = 'test';
  const files = {
    'signing.key': key,
    'signing.pub': publicKeyOf(key),
    'tokens.csv': 'admin,admin,1,system:masters',
    kubeconfig: JSON.stringify({
      'current-context': name,
      clusters: [{ name, cluster: { server, 'certificate-authority': 'apiserver.crt' } }],
      users: [{ name, user: { token: 'admin' } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
    }),
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(directory, file), text);
}
