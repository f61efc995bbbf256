/** One `etcd` without fsync and one `kube-apiserver`, started the way envtest starts them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import {
  planEtcdCluster,
  startMember,
  type EtcdProcess,
} from '../../cluster-test/launch/etcd-process';
import { prepareKubeApiserver } from '../../cluster-test/launch/kube-apiserver';
import { benchUsers, type ApiCluster, type ApiTarget } from './api-cluster';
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
  const launch = await prepareKubeApiserver(benchUsers([]));
  const { url, authority, workspace } = launch;
  const cluster = await planEtcdCluster(1);
  let etcd: EtcdProcess | undefined;
  const close = async (): Promise<void> => {
    // Harnesses send SIGTERM, at which Node.js saves its code cache. The real ones keep nothing.
    const signal = assets === '' ? 'SIGKILL' : 'SIGTERM';
    await workspace.close(signal);
    await etcd?.close(signal);
  };
  try {
    const beganMs = performance.now();
    etcd = await startMember(cluster, 0, {
      command: join(assets, 'etcd'),
      flags: ['--unsafe-no-fsync=true'],
      isOnDisk: true,
    });
    const { pid: apiServer } = await launch.start(
      [`--etcd-servers=${etcd.url}`, ...ENVTEST_FLAGS],
      { command: join(assets, 'kube-apiserver') },
    );
    const startMs = performance.now() - beganMs;
    const pids = [apiServer, etcd.process.pid];
    const startCpuMs = sumUsage(pids).cpuSeconds * 1000;
    const target = (token: string): ApiTarget => ({ url, authority, token });
    return { directory: workspace.directory, apiServer, pids, target, close, startMs, startCpuMs };
  } catch (error) {
    await close();
    throw error;
  }
}

const ENVTEST_FLAGS = [
  '--client-ca-file=ca.crt',
  '--allow-privileged=true',
  '--disable-admission-plugins=ServiceAccount',
  '--service-cluster-ip-range=10.0.0.0/24',
];
