/** The servers of the worker thread. */
import type { JsonObject } from '../../apiserver/machinery/object';
import { RealClock, StderrLogger, systemRandom, type CertifiedKey } from '../../base/node';
import { withLocalWebhooks } from '../../runtime/memory/manifests/local-webhooks';
import { readManifests } from '../../runtime/memory/manifests/read-manifests';
import { createMemoryPki, issueUserCertificate } from '../../runtime/memory/credentials';
import { startMemoryServer, type MemoryServer } from '../../runtime/memory/start-memory-server';
import type { ServiceContext } from '../../runtime/service';
import type { TlsCredentials } from '../client/api-access';
import { LazyUi } from '../control/lazy-ui';
import type { Snapshot } from '../keelson';
import type { KeelsonOptions, UserOptions } from '../options';
import type { ServerCalls, ServerInfo } from './protocol';
import { webhookServing } from './webhook-serving';

interface DecodedOptions extends Omit<KeelsonOptions, 'manifests' | 'log'> {
  readonly manifests?: readonly (string | JsonObject)[];
}

interface HostEvents {
  readonly log: (serverId: number, line: string) => void;
  readonly started: () => void;
}

interface Hosted {
  readonly server: MemoryServer;
  readonly ca: CertifiedKey;
  readonly info: ServerInfo;
  readonly ui: LazyUi;
}

/** A server's fatal error is left unhandled: it ends the thread, and so reaches the test. */
export class ServerHost implements ServerCalls {
  readonly #clock = new RealClock();
  readonly #hosted = new Map<number, Hosted>();
  readonly #events: HostEvents;

  constructor(events: HostEvents) {
    this.#events = events;
  }

  async start(id: number, optionsJson: string): Promise<ServerInfo> {
    const options = JSON.parse(optionsJson) as DecodedOptions;
    const manifests = readManifests(options.manifests ?? []);
    const nowMs = this.#clock.wallMs();
    const pki = await createMemoryPki([], nowMs);
    const webhooks = await webhookServing(options.webhooks, pki.ca, nowMs);
    const server = await startMemoryServer(
      {
        ...options,
        pki,
        listen: `127.0.0.1:${options.port ?? 0}`,
        manifests: manifests.map(({ object, locate }) => ({
          object: webhooks === undefined ? object : withLocalWebhooks(object, webhooks),
          locate,
        })),
      },
      this.#context(id),
    );
    const info = { url: server.url, admin: credentialsOf(pki.ca, pki.admin), webhooks };
    this.#hosted.set(id, { server, ca: pki.ca, info, ui: new LazyUi() });
    this.#events.started();
    return info;
  }

  async fork(id: number, parentId: number): Promise<ServerInfo> {
    const parent = this.#find(parentId);
    const server = await parent.server.fork(this.#context(id));
    const info = { ...parent.info, url: server.url };
    this.#hosted.set(id, { server, ca: parent.ca, info, ui: new LazyUi() });
    return info;
  }

  async addUser(id: number, { name, groups = [] }: UserOptions): Promise<TlsCredentials> {
    const { ca } = this.#find(id);
    return credentialsOf(
      ca,
      await issueUserCertificate(ca, { name, groups }, this.#clock.wallMs()),
    );
  }

  snapshot(id: number): Promise<Snapshot> {
    return this.#find(id).server.snapshots.take();
  }

  reset(id: number, snapshotId: string | undefined): Promise<unknown> {
    return this.#find(id).server.snapshots.reset(snapshotId);
  }

  ui(id: number): Promise<string> {
    const { ui, info } = this.#find(id);
    return ui.link({ shared: { url: info.url, tls: info.admin } });
  }

  /** Earlier resets and forks finish first; an advance of the clock is cut short. */
  async stop(id: number): Promise<void> {
    const { server, ui } = this.#find(id);
    this.#hosted.delete(id);
    await ui.close();
    await server.operations.runUrgently(() => server.close());
  }

  #find(id: number): Hosted {
    const hosted = this.#hosted.get(id);
    if (hosted === undefined) throw new Error('This keelson server was stopped');
    return hosted;
  }

  #context(id: number): ServiceContext {
    const clock = this.#clock;
    const logger = new StderrLogger({
      writer: { write: (line) => this.#events.log(id, line) },
      level: 'warn',
      format: 'human',
      wallMs: () => clock.wallMs(),
    });
    return { clock, logger, random: systemRandom().random };
  }
}

function credentialsOf(ca: CertifiedKey, { certificate, key }: CertifiedKey): TlsCredentials {
  return { ca: ca.certificate, cert: certificate, key };
}
