/**
 * The ports that `keelson up` chooses for metrics, and with `--port 0` for the API. Clients and
 * monitoring know them, so `cluster.json` keeps them for later starts. They are chosen as for
 * replicas: the system would give its own choice to other sockets.
 */
import { assert } from '../base/assert';
import { formatAddress, parseAddress, systemCode, systemRandom } from '../base/node';
import type { HostPort } from '../base/node';
import type { DirectoryLock } from '../base/ports/disk';
import {
  freeAddress,
  probePort,
  requireClusterFile,
  updateClusterFile,
  type DataPaths,
} from '../setup/data-dir/data-directory';
import type { ScrapeTarget } from '../setup/monitoring/folder';
import {
  apiPorts,
  apiServerNames,
  LOOPBACK,
  reachable,
  type ClusterOptions,
} from '../setup/settings/cluster-options';
import { lockPort, releaseAll } from './replica-ports';

/** The name of the API's one address: that of the front port, or of the only API server. */
const API = 'api';

/** Reserves ports against other supervisors until the release. */
export class KeptPorts implements DirectoryLock {
  readonly #paths: DataPaths;
  readonly #options: ClusterOptions;
  readonly #log: (line: string) => void;
  readonly #reserved = new Map<string, HostPort>();
  readonly #locks: DirectoryLock[] = [];
  #isReleased = false;

  constructor(paths: DataPaths, options: ClusterOptions, log: (line: string) => void) {
    this.#paths = paths;
    this.#options = options;
    this.#log = log;
  }

  /** Reserves the ports of the API, and of these replicas' metrics, unless it has them already. */
  async reserve(replicas: readonly { readonly name: string }[]): Promise<void> {
    const { apiservers, bindAddress, port } = this.#options;
    const names = apiservers > 1 ? [API, ...apiServerNames(this.#options)] : [API];
    const { ports: before = {} } = requireClusterFile(this.#paths);
    const chosen: Record<string, number> = {};
    const keep = async (name: string, host: string): Promise<void> => {
      if (this.#reserved.has(name)) return;
      const at = await this.#choose(name, host, before);
      this.#reserved.set(name, at);
      if (at.port !== before[name]) chosen[name] = at.port;
    };
    for (const [index, name] of apiservers === 0 ? [] : names.entries()) {
      if (port === 0) await keep(name, bindAddress);
      else this.#reserved.set(name, { host: bindAddress, port: port + index });
    }
    for (const { name } of replicas) await keep(metricsName(name), LOOPBACK);
    if (this.#isReleased) await this.release();
    else if (Object.keys(chosen).length > 0) this.#store(chosen);
  }

  /** Where the front port listens, with several API servers. */
  get front(): HostPort {
    return this.#at(API);
  }

  apiServer(name: string): string {
    return formatAddress(this.#at(this.#options.apiservers > 1 ? name : API));
  }

  metrics(replica: string): string {
    return formatAddress(this.#at(metricsName(replica)));
  }

  /** The API servers, and those of these replicas that have their port, whether they run or not. */
  scrapeTargets(replicas: readonly { readonly name: string }[]): readonly ScrapeTarget[] {
    const ofReplicas = replicas
      .filter(({ name }) => this.#reserved.has(metricsName(name)))
      .map(({ name }) => ({ name, role: 'replica', address: this.metrics(name) }) as const);
    const ofApiServers = apiServerNames(this.#options).map((name) => {
      const address = formatAddress(reachable(this.apiServer(name)) as HostPort);
      return { name, role: 'apiserver', address } as const;
    });
    return [...ofReplicas, ...ofApiServers];
  }

  release(): Promise<void> {
    this.#isReleased = true;
    return releaseAll(this.#locks.splice(0));
  }

  #at(name: string): HostPort {
    const at = this.#reserved.get(name);
    assert(at !== undefined, 'a port is reserved before its process starts');
    return at;
  }

  async #choose(
    name: string,
    host: string,
    kept: Readonly<Record<string, number>>,
  ): Promise<HostPort> {
    const earlier = kept[name];
    if (earlier !== undefined && (await this.#take(host, earlier))) return { host, port: earlier };
    const taken = new Set(Object.values(kept).map((port) => formatAddress({ host, port })));
    for (;;) {
      const at = parseAddress(await freeAddress(host, systemRandom().random, taken)) as HostPort;
      if (!(await this.#take(host, at.port))) continue;
      if (earlier !== undefined)
        this.#log(`port ${earlier} is in use, so ${name} moves to ${at.port}`);
      return at;
    }
  }

  async #take(host: string, port: number): Promise<boolean> {
    if (apiPorts(this.#options).includes(port)) return false;
    const lock = await lockPort(port);
    if (lock === undefined) return false;
    const isFree = (await probePort(host, port)) === 'free';
    if (isFree) this.#locks.push(lock);
    else await lock.release();
    return isFree;
  }

  /** A full disk must not prevent a start (R67). */
  #store(chosen: Readonly<Record<string, number>>): void {
    try {
      updateClusterFile(this.#paths, (it) => ({ ...it, ports: { ...it.ports, ...chosen } }));
    } catch (error) {
      if (systemCode(error) === undefined) throw error;
      this.#log(`cannot store the ports, so they change at the next start: ${String(error)}`);
    }
  }
}

function metricsName(replica: string): string {
  return `${replica}/metrics`;
}
