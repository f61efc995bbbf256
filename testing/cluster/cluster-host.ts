/** The calls that a cluster's worker thread serves. Each passes on to one of its parts. */
import { assert } from '../../base/assert';
import { connectAs } from '../../runtime/library/store/connect-store';
import type { TlsCredentials } from '../client/api-access';
import { LazyUi } from '../control/lazy-ui';
import type { InjectableFault, InjectOptions } from '../faults/injection';
import { Injector, type Injection } from '../faults/injector';
import type { UserOptions } from '../options';
import { whenApiReady } from './host/api-readiness';
import { issueApiUser } from './host/credentials';
import { Launcher, type ClusterInfo, type Launched } from './host/launch';
import { readKeyHistory, type KeyHistory, type KeyQuery } from './key-history';
import type { LinkChange, LinkInfo } from './links/client-link';
import { ClientLinks } from './links/client-links';
import type { LinkOptions } from './links/link';
import type { ClusterOptions } from './options';

const RECOVERY_TIMEOUT_MS = 30_000;

/** One cluster. `stop` must be called, also after a failed `start`. */
export class ClusterHost {
  readonly #launcher = new Launcher();
  readonly #links = new ClientLinks();
  readonly #ui = new LazyUi();
  readonly #log: (line: string) => void;
  #launched: Launched | undefined;
  #faults: Injector | undefined;

  /** `log` sends a line to the test. */
  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  async start(optionsJson: string, hasLog: boolean): Promise<ClusterInfo> {
    const options = JSON.parse(optionsJson) as ClusterOptions;
    this.#launched = await this.#launcher.start({ ...options, ...(hasLog && { log: this.#log }) });
    return this.#launched.info;
  }

  addUser(user: UserOptions): Promise<TlsCredentials> {
    return issueApiUser(this.#started.info.dataDir, user);
  }

  leader(timeoutMs: number = RECOVERY_TIMEOUT_MS): Promise<string> {
    return this.#started.cluster.leader(timeoutMs);
  }

  async act(action: 'kill' | 'pause' | 'resume', member: string): Promise<void> {
    await this.#started.cluster[action](member);
  }

  restart(member: string, timeoutMs: number = RECOVERY_TIMEOUT_MS): Promise<void> {
    return this.#started.cluster.restart(member, timeoutMs);
  }

  partition(members: readonly string[]): void {
    this.#started.cluster.partition(members);
  }

  inject(name: string, options: InjectOptions): Promise<Injection> {
    return this.#injector.inject(name, options);
  }

  drawApiServer(seed: InjectOptions['seed']): string | undefined {
    return this.#injector.drawApiServer(seed);
  }

  injectable(): readonly InjectableFault[] {
    return this.#injector.injectable();
  }

  undo(id: number): Promise<void> {
    return this.#injector.undo(id);
  }

  replicas(): readonly string[] {
    return this.#started.cluster.replicas;
  }

  liveApiServers(): readonly string[] {
    return this.#started.cluster.liveApiServers;
  }

  async heal(): Promise<void> {
    const { info } = this.#started;
    this.#links.healAll();
    await this.#injector.heal();
    await this.leader();
    if (info.api !== undefined) await whenApiReady(info.api, RECOVERY_TIMEOUT_MS);
  }

  openLink(options: LinkOptions): Promise<LinkInfo> {
    const { dataDir, api } = this.#started.info;
    return this.#links.open({ dataDir, apiUrl: api?.url }, options);
  }

  changeLink(name: string, change: LinkChange): void {
    this.#links.change(name, change);
  }

  closeLink(name: string): void {
    this.#links.close(name);
  }

  async keyHistory(key: KeyQuery['key']): Promise<KeyHistory> {
    await using store = connectAs('history', { dataDir: this.#started.info.dataDir });
    return await readKeyHistory(store, key);
  }

  ui(): Promise<string> {
    const { api } = this.#started.info;
    assert(api !== undefined, 'only a cluster with API servers offers the page');
    const all = api.servers.map(({ name, url }) => [name, { url, tls: api.admin }] as const);
    const shared = { url: api.url, tls: api.admin };
    return this.#ui.link({ shared, servers: new Map(all.length > 1 ? all : []) });
  }

  async stop(): Promise<void> {
    try {
      await this.#ui.close();
      await this.#links.closeAll();
    } finally {
      await this.#launcher.stop();
    }
  }

  get #injector(): Injector {
    return (this.#faults ??= new Injector(this.#started.cluster, RECOVERY_TIMEOUT_MS));
  }

  get #started(): Launched {
    assert(this.#launched !== undefined, 'the cluster has started');
    return this.#launched;
  }
}
