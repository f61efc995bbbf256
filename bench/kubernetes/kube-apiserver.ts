/** kube-apiserver from PATH on three etcd members, with RBAC and otherwise default settings. */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';
import {
  ApiClient,
  grantAdmin,
  writeTokenFile,
  type ApiCluster,
  type ApiTarget,
} from '../api/cluster';
import { etcdFlags, memberUrls } from '../harness/etcd-cluster';
import { MemberProcess } from '../raft/fault-cluster';

/** Waits until the API is ready for `users`. Without `etcdServers` it starts three members too. */
export async function startKubeApiserver(
  users: readonly string[],
  etcdServers?: readonly string[],
): Promise<ApiCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-kube-'));
  const [port = 0, ...etcdPorts] = await freePorts(7);
  const urls = etcdServers === undefined ? memberUrls(etcdPorts) : [];
  const keyFile = join(directory, 'service-account.key');
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(keyFile, privateKey.export({ type: 'sec1', format: 'pem' }));
  const members = urls.map((_, i) => new MemberProcess('etcd', etcdFlags(directory, urls, i)));
  const server = new MemberProcess('kube-apiserver', [
    `--etcd-servers=${(etcdServers ?? urls.map(({ client }) => client)).join(',')}`,
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    `--secure-port=${port}`,
    `--cert-dir=${directory}`,
    `--token-auth-file=${writeTokenFile(directory, users)}`,
    '--authorization-mode=RBAC',
    `--service-account-key-file=${keyFile}`,
    `--service-account-signing-key-file=${keyFile}`,
    '--service-account-issuer=https://kubernetes.default.svc',
    '--service-cluster-ip-range=10.96.0.0/12',
  ]);
  const processes = [server, ...members];
  const close = async (): Promise<void> => {
    await Promise.all(processes.map((each) => each.kill()));
    rmSync(directory, { recursive: true, force: true });
  };
  const target = (token: string): ApiTarget => ({
    url: `https://127.0.0.1:${port}`,
    authority: readFileSync(join(directory, 'apiserver.crt'), 'utf8'),
    token,
  });
  try {
    const what = 'kube-apiserver is ready (KEELSON_BENCH_VERBOSE=1 shows its log)';
    await waitFor(what, () => checkReady(target('root')));
    await grantAdmin(target('root'), users);
  } catch (error) {
    await close();
    throw error;
  }
  return { directory, apiServer: server.pid, pids: processes.map(({ pid }) => pid), target, close };
}

/** Rejects unless the server is ready and has the namespace `default`. */
export async function checkReady(target: ApiTarget): Promise<void> {
  const client = new ApiClient(target);
  try {
    for (const path of ['/readyz', '/api/v1/namespaces/default']) {
      const status = await client.send('GET', path);
      if (status !== 200) throw new Error(`GET ${path} returned status ${status}`);
    }
  } finally {
    client.close();
  }
}
