/** `keelson up` as its users run it, and clients of its API over HTTP/2. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type ClientHttp2Session } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtPath } from '../../base/node/package-info';
import { waitFor } from '../../cluster-test/harness/processes';

const KEELSON = builtPath('bin/keelson.ts');

/** How a client reaches the API; plain data, so that a worker can be told. */
export interface ApiTarget {
  readonly url: string;
  readonly authority: string;
  /** The bearer token; users are named like their tokens and may do everything. */
  readonly token: string;
}

/** A running cluster. */
export interface ApiCluster {
  /** Its data, with certificates. */
  readonly directory: string;
  /** Process ids: of the API server, and of all that serve, with the replicas. */
  readonly apiServer: number;
  readonly pids: readonly number[];
  /** The process of `keelson up` itself. */
  readonly supervisor?: number | undefined;
  readonly target: (user: string) => ApiTarget;
  readonly close: () => Promise<void>;
}

/** Starts three replicas and an API server, with users beside the administrator. */
export async function startApiCluster(
  users: readonly string[],
  execPath = process.execPath,
): Promise<ApiCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-'));
  const tokens = writeTokenFile(directory, users);
  const args = ['up', '--data-dir', directory, '--port', '0', '--token-file', tokens];
  const child = spawn(execPath, [KEELSON, ...args], {
    // By the channel it learns that this process is gone, however that ended.
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
  });
  let output = '';
  child.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      child.once('exit', () => {
        rmSync(directory, { recursive: true, force: true });
        resolve();
      });
      child.kill();
    });
  await waitFor('keelson up is ready', () =>
    output.includes('export KUBECONFIG=') ? Promise.resolve() : Promise.reject(new Error(output)),
  );
  const url = /https:\/\/[^ ]+:\d+/.exec(output)?.[0] ?? '';
  const authority = readFileSync(join(directory, 'pki', 'api-ca.crt'), 'utf8');
  const target = (token: string): ApiTarget => ({ url, authority, token });
  await grantAdmin(target('root'), users);
  const processes = [...output.matchAll(/^ {2}(\S+) .* process (\d+)$/gm)];
  const pids = processes.map(([, , pid]) => Number(pid));
  const apiServer = Number(processes.find(([, name]) => name?.startsWith('apiserver'))?.[2]);
  return { directory, apiServer, pids, supervisor: child.pid, target, close };
}

/** Writes a token file for `users` and the administrator `root`; returns its path. */
export function writeTokenFile(directory: string, users: readonly string[]): string {
  const path = join(directory, 'tokens');
  // `system:masters` is exempt from limits, and with them from what is measured.
  const lines = ['root,root,,system:masters', ...users.map((user) => `${user},${user},`)];
  writeFileSync(path, `${lines.join('\n')}\n`);
  return path;
}

/** Binds `users` to the role `cluster-admin`. */
export async function grantAdmin(root: ApiTarget, users: readonly string[]): Promise<void> {
  const client = new ApiClient(root);
  const apiGroup = 'rbac.authorization.k8s.io';
  const status = await client.send('POST', `/apis/${apiGroup}/v1/clusterrolebindings`, {
    metadata: { name: 'bench' },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: users.map((name) => ({ apiGroup, kind: 'User', name })),
  });
  client.close();
  if (status !== 201) throw new Error(`Creating a ClusterRoleBinding returned status ${status}`);
}

/** One connection of one user. */
export class ApiClient {
  readonly #session: ClientHttp2Session;
  readonly #token: string;

  constructor({ url, authority, token }: ApiTarget) {
    this.#session = connect(url, { ca: authority });
    // Its open streams report the error.
    this.#session.on('error', () => undefined);
    this.#token = token;
  }

  /** Resolves with the status when the whole answer is there. */
  send(method: string, path: string, body?: object): Promise<number> {
    const headers = { ':method': method, ':path': path, authorization: `Bearer ${this.#token}` };
    return new Promise((resolve, reject) => {
      const stream = this.#session.request(headers);
      let status = 0;
      stream.on('response', (answer) => (status = answer[':status'] ?? 0));
      stream.on('error', reject);
      stream.on('end', () => resolve(status));
      stream.resume();
      stream.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  close(): void {
    this.#session.close();
  }
}
