/** `keelson up`, called through the Kubernetes API or by the commands. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiClient, startApiCluster, type ApiResponse } from '../../../harness/api-cluster';
import { runLoad } from '../../../harness/workload';
import { Cost } from '../costs';
import type { Subject } from '../scene';
import { runCommand } from './command';

/** What the scenes read of an object or a list. */
export interface Body {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly items?: readonly unknown[];
  readonly status?: Readonly<Record<string, unknown>>;
}

type Cluster = Awaited<ReturnType<typeof startApiCluster>>;

const PATCH_TYPES = {
  merge: 'application/merge-patch+json',
  strategic: 'application/strategic-merge-patch+json',
  json: 'application/json-patch+json',
  apply: 'application/apply-patch+yaml',
};
/** A connection allows 1,000 requests. */
const WATCHES_PER_CONNECTION = 900;
const POLL_MS = { first: 2, most: 250 };

/** Starts a cluster, by default in memory. */
export async function startApi(
  command: string,
  flags: readonly string[] = ['--memory'],
): Promise<Api> {
  const node = [process.execPath, ...process.execArgv] as const;
  const start = await startApiCluster(['user'], { command, node }, flags);
  return new Api(start, command, flags);
}

/** In memory, the supervisor is the only process. */
function pidsOf({ processes: cluster }: Cluster): readonly number[] {
  const { pid, processes } = cluster.upFile();
  return [pid, ...processes.map((each) => each.pid)];
}

/** The administrator's calls, which reject unless they succeed. */
export class Api implements Subject {
  readonly cost: Cost;
  readonly #cluster: Cluster;
  readonly #command: string;
  readonly #flags: readonly string[];
  #client: ApiClient;
  #watching: ApiClient | undefined;
  #watches = 0;

  constructor(cluster: Cluster, command: string, flags: readonly string[]) {
    this.#cluster = cluster;
    this.#command = command;
    this.#flags = flags;
    this.#client = new ApiClient(cluster.target('root'));
    this.cost = new Cost(pidsOf(cluster));
  }

  get directory(): string {
    return this.#cluster.directory;
  }

  async call(method: string, path: string, body?: object, headers = {}): Promise<Body> {
    const { status, text } = await this.#client.fetch(method, path, body, headers);
    if (status >= 300) throw new Error(`${method} ${path}: ${status} ${text.slice(0, 500)}`);
    return JSON.parse(text) as Body;
  }

  get(path: string, headers = {}): Promise<Body> {
    return this.call('GET', path, undefined, headers);
  }

  create(collection: string, name: string, fields: object = {}, metadata = {}): Promise<Body> {
    return this.call('POST', collection, { ...fields, metadata: { name, ...metadata } });
  }

  /** Calls `create` for each index, several at a time. */
  async createAll(count: number, create: (index: number) => Promise<unknown>): Promise<void> {
    const request = async (index: number): Promise<void> => {
      await create(index);
    };
    await runLoad(request, { requests: count, inFlight: 32 });
  }

  patch(type: keyof typeof PATCH_TYPES, path: string, body: object): Promise<Body> {
    return this.call('PATCH', path, body, { 'content-type': PATCH_TYPES[type] });
  }

  /** Deletes an object, and waits until it is gone. */
  async remove(path: string, propagationPolicy = 'Background'): Promise<void> {
    const { metadata } = await this.call('DELETE', path, { propagationPolicy });
    if ('deletionTimestamp' in metadata) await this.untilGone(path);
  }

  untilGone(path: string): Promise<void> {
    return this.#poll(path, ({ status }) => status === 404);
  }

  /** Waits until a path is served, and its body passes the check. */
  until(path: string, check: (body: Body) => boolean = () => true): Promise<void> {
    return this.#poll(path, ({ status, text }) => status < 300 && check(JSON.parse(text) as Body));
  }

  /** Opens a watch, which stays open and is read. */
  watch(path: string): Promise<void> {
    if (this.#watches++ % WATCHES_PER_CONNECTION === 0) this.#watching = undefined;
    return (this.#watching ??= new ApiClient(this.#cluster.target('root'))).watch(path);
  }

  /** Runs a command. */
  keelson(...args: string[]): Promise<string> {
    return runCommand(this.#command, args, this.cost);
  }

  restart(): Promise<void> {
    const { processes } = this.#cluster;
    return this.cost.across(async () => {
      this.#client.close();
      await processes.stop();
      await processes.up(['--token-file', `${this.directory}/tokens`, ...this.#flags]);
      const url = /https:\/\/[^ ]+:\d+/.exec(processes.output)?.[0] ?? '';
      this.#client = new ApiClient({ ...this.#cluster.target('root'), url });
      return pidsOf(this.#cluster);
    });
  }

  close(): Promise<void> {
    return this.#cluster.close();
  }

  /** Ever more slowly, so that the polls add little to a long job. */
  async #poll(path: string, isDone: (response: ApiResponse) => boolean): Promise<void> {
    for (let ms = POLL_MS.first; !isDone(await this.#client.fetch('GET', path)); ms *= 2) {
      await sleep(Math.min(ms, POLL_MS.most));
    }
  }
}
