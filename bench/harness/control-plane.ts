/** One `etcd` without fsync and one `kube-apiserver`, started the way envtest starts them. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { createAuthority, createSigningKey, issueCertificate, publicKeyOf } from '../../base/node';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';
import { writeTokenFile, type ApiCluster, type ApiTarget } from '../api/cluster';
import { checkReady } from '../kubernetes/kube-apiserver';
import { MemberProcess } from '../raft/fault-cluster';
import { sumUsage } from './process-usage';

/** A running pair. `target('root')` is the administrator. */
export interface ControlPlane extends ApiCluster {
  /** From spawning etcd until `/readyz` and the namespace `default` return 200. */
  readonly startMs: number;
  /** The CPU time of both processes until then. */
  readonly startCpuMs: number;
}

/** Prints the versions of the real binaries. Returns false if one is missing from PATH. */
export function printControlPlaneVersions(): boolean {
  return ['kube-apiserver', 'etcd'].every((program) => {
    const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
    if (status === 0) console.log(stdout.split('\n')[0]);
    else console.error(`This benchmark needs ${program} on PATH.`);
    return status === 0;
  });
}

/** Starts the executables in the folder `assets`, or by default those on PATH. */
export async function startControlPlane(assets = ''): Promise<ControlPlane> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-envtest-'));
  const [port = 0, clientPort = 0, peerPort = 0] = await freePorts(3);
  const authority = await writeCredentials(directory);
  const url = `https://127.0.0.1:${port}`;
  const target = (token: string): ApiTarget => ({ url, authority, token });
  const etcdUrl = `http://127.0.0.1:${clientPort}`;
  const processes: MemberProcess[] = [];
  const start = (program: string, flags: readonly string[]): number => {
    const child = new MemberProcess(join(assets, program), flags, {});
    processes.unshift(child);
    return child.pid;
  };
  const close = async (): Promise<void> => {
    // Harnesses send SIGTERM, at which Node.js saves its code cache. The real ones keep nothing.
    for (const each of processes) await each.kill(assets === '' ? 'SIGKILL' : 'SIGTERM');
    rmSync(directory, { recursive: true, force: true });
  };
  try {
    const beganMs = performance.now();
    const etcd = start('etcd', [
      `--data-dir=${join(directory, 'etcd')}`,
      `--listen-client-urls=${etcdUrl}`,
      `--advertise-client-urls=${etcdUrl}`,
      `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
      '--unsafe-no-fsync=true',
    ]);
    await waitFor('etcd is healthy', () => checkHealth(etcdUrl));
    const apiServer = start('kube-apiserver', apiServerFlags(directory, port, etcdUrl));
    const what = 'kube-apiserver is ready (KEELSON_BENCH_VERBOSE=1 shows its log)';
    await waitFor(what, () => checkReady(target('root')));
    const startMs = performance.now() - beganMs;
    const pids = [apiServer, etcd];
    const startCpuMs = sumUsage(pids).cpuSeconds * 1000;
    return { directory, apiServer, pids, target, close, startMs, startCpuMs };
  } catch (error) {
    await close();
    throw error;
  }
}

function apiServerFlags(directory: string, port: number, etcdUrl: string): readonly string[] {
  return [
    `--etcd-servers=${etcdUrl}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    `--secure-port=${port}`,
    `--cert-dir=${directory}`,
    `--client-ca-file=${join(directory, 'ca.crt')}`,
    `--token-auth-file=${writeTokenFile(directory, [])}`,
    '--authorization-mode=RBAC',
    '--allow-privileged=true',
    '--disable-admission-plugins=ServiceAccount',
    '--service-cluster-ip-range=10.0.0.0/24',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${join(directory, 'sa.pub')}`,
    `--service-account-signing-key-file=${join(directory, 'sa.key')}`,
  ];
}

/** Writes the keys and certificates that an envtest harness provides. Returns the CA. */
async function writeCredentials(directory: string): Promise<string> {
  const validity = { validDays: 1, nowMs: Date.now() };
  const ca = await createAuthority({ commonName: 'bench-ca', ...validity });
  const serving = await issueCertificate(ca, {
    commonName: 'localhost',
    organizations: [],
    dnsNames: ['localhost'],
    ipAddresses: ['127.0.0.1'],
    usages: ['server'],
    ...validity,
  });
  const signingKey = createSigningKey();
  const files = {
    'ca.crt': ca.certificate,
    'apiserver.crt': serving.certificate,
    'apiserver.key': serving.key,
    'sa.key': signingKey,
    'sa.pub': publicKeyOf(signingKey),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return ca.certificate;
}

async function checkHealth(etcdUrl: string): Promise<void> {
  const response = await fetch(`${etcdUrl}/health`);
  const text = await response.text();
  if (!response.ok) throw new Error(`GET /health returned ${text}`);
}
