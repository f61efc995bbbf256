/** `keelson up` as its users run it, and clients of its API over HTTP/2. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, type ClientHttp2Session, type IncomingHttpStatusHeader } from 'node:http2';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { tokenFileText, type TokenUser } from '../../cluster-test/launch/kube-apiserver';
import { Workspace } from '../../cluster-test/launch/workspace';
import {
  ProcessCluster,
  type ProcessClusterOptions,
} from '../../cluster-test/launch/process-cluster';

/** How a client reaches the API; plain data, so that a worker can be told. */
export interface ApiTarget {
  readonly url: string;
  readonly authority: string;
  /** The bearer token; users are named like their tokens and may do everything. */
  readonly token: string;
}

/** A user, or the name of one without groups. */
export type BenchUser = TokenUser | string;

/** A running cluster. */
export interface ApiCluster {
  /** The cluster's data directory, with certificates. */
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
  users: readonly BenchUser[],
  launch: Omit<ProcessClusterOptions, 'dataDir'> = { node: [process.execPath] },
  flags: readonly string[] = [],
): Promise<
  ApiCluster & { readonly leader: () => Promise<number>; readonly processes: ProcessCluster }
> {
  const workspace = new Workspace('bench');
  const { directory } = workspace;
  const tokens = join(directory, 'tokens');
  writeFileSync(tokens, tokenFileText(benchUsers(users)));
  const cluster = await ProcessCluster.start(['--token-file', tokens, ...flags], {
    dataDir: directory,
    ...launch,
  });
  const url = /https:\/\/[^ ]+:\d+/.exec(cluster.output)?.[0] ?? '';
  const { processes, kubeconfig } = cluster.upFile();
  // A server in memory has no other file of its CA.
  const encoded = /certificate-authority-data: (\S+)/.exec(readFileSync(kubeconfig, 'utf8'));
  const authority = atob(encoded?.[1] ?? '');
  const target = (token: string): ApiTarget => ({ url, authority, token });
  await grantAdmin(target('root'), users);
  return {
    directory,
    processes: cluster,
    apiServer: Number(processes.find(({ role }) => role === 'apiserver')?.pid),
    pids: processes.map(({ pid }) => pid),
    supervisor: cluster.supervisorPid,
    leader: async () => {
      const leader = (await cluster.status()).find(({ role }) => role === 'leader');
      return Number(processes.find(({ name }) => name === leader?.name)?.pid);
    },
    target,
    close: () => cluster.destroy().then(() => workspace.close()),
  };
}

/** The administrator `root`, and these users. */
export function benchUsers(users: readonly BenchUser[]): readonly [TokenUser, ...TokenUser[]] {
  // `system:masters` is exempt from limits, and with them from what is measured.
  const root = { name: 'root', uid: '', groups: ['system:masters'] };
  return [root, ...users.map(tokenUserOf)];
}

function tokenUserOf(user: BenchUser): TokenUser {
  return typeof user === 'string' ? { name: user, uid: '', groups: [] } : user;
}

/** Binds `users` to the role `cluster-admin`. */
export async function grantAdmin(root: ApiTarget, users: readonly BenchUser[]): Promise<void> {
  const client = new ApiClient(root);
  const apiGroup = 'rbac.authorization.k8s.io';
  const status = await client.send('POST', `/apis/${apiGroup}/v1/clusterrolebindings`, {
    metadata: { name: 'bench' },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: users.map(tokenUserOf).map(({ name }) => ({ apiGroup, kind: 'User', name })),
  });
  client.close();
  if (status !== 201) throw new Error(`Creating a ClusterRoleBinding returned status ${status}`);
}

/** A whole response. */
export interface ApiResponse {
  readonly status: number;
  readonly text: string;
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

  /** The body of a successful GET. */
  async get(path: string): Promise<unknown> {
    const response = await this.fetch('GET', path);
    if (response.status !== 200) throw new Error(`GET ${path}: ${response.text}`);
    return JSON.parse(response.text);
  }

  /** Any request, with its response. */
  async fetch(method: string, path: string, body?: object, headers = {}): Promise<ApiResponse> {
    const { status, stream } = await this.#open(method, path, body, headers);
    return { status, text: await text(stream) };
  }

  /** Resolves when a watch is open. Its events are read and dropped. */
  async watch(path: string): Promise<void> {
    const { status, stream } = await this.#open('GET', path);
    if (status !== 200) throw new Error(`GET ${path}: ${await text(stream)}`);
    stream.on('error', () => undefined).resume();
  }

  close(): void {
    this.#session.close();
  }

  async #open(
    method: string,
    path: string,
    body?: object,
    headers = {},
  ): Promise<{ readonly status: number; readonly stream: Readable }> {
    const own = { ':method': method, ':path': path, authorization: `Bearer ${this.#token}` };
    const stream = this.#session.request({ ...own, ...headers }, { endStream: body === undefined });
    if (body !== undefined) stream.end(JSON.stringify(body));
    const [response] = (await once(stream, 'response')) as [IncomingHttpStatusHeader];
    return { status: response[':status'] ?? 0, stream };
  }
}
