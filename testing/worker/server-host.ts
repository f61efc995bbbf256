/** The servers of the worker thread. */
import type { JsonObject } from '../../apiserver/machinery/object';
import { RealClock, StderrLogger, systemRandom, type CertifiedKey } from '../../base/node';
import { throttleWarnings, type ThrottledLogger } from '../../base/node/log/throttled-logger';
import { withLocalWebhooks } from '../manifests/local-webhooks';
import { readManifests } from '../manifests/read-manifests';
import { createMemoryPki, issueUserCertificate } from '../../setup/pki/memory-credentials';
import { startMemoryServer, type MemoryServer } from '../memory/start-memory-server';
import type { ServiceContext } from '../../runtime/service';
import type { TlsCredentials } from '../client/api-access';
import { LazyUi } from '../control/lazy-ui';
import type { Images } from '../images/images';
import type { Snapshot } from '../keelson';
import type { KeelsonOptions, UserOptions } from '../options';
import type { ServerCalls, ServerInfo } from './protocol';
import { webhookServing } from './webhook-serving';

interface DecodedOptions extends Omit<KeelsonOptions, 'manifests' | 'log'> {
  readonly manifests?: readonly (string | JsonObject)[];
  /** The test's variables, if there are `images`. */
  readonly env?: NodeJS.ProcessEnv;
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
  readonly logger: ThrottledLogger;
  /** A fork shares the images of its original. */
  readonly images: Images | undefined;
  readonly isFork?: true;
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
    const images = await imagesOf(options);
    const nowMs = this.#clock.wallMs();
    const pki = await createMemoryPki([], nowMs);
    const webhooks = await webhookServing(options.webhooks, pki.ca, nowMs);
    const context = this.#context(id);
    const server = await startMemoryServer(
      {
        ...options,
        pki,
        podRuntime: images?.open,
        listen: `127.0.0.1:${options.port ?? 0}`,
        manifests: manifests.map(({ object, locate }) => ({
          object: webhooks === undefined ? object : withLocalWebhooks(object, webhooks),
          locate,
        })),
      },
      context,
    ).catch((error: unknown) => {
      context.logger.close();
      throw error;
    });
    const admin = credentialsOf(pki.ca, pki.admin);
    const info = { url: server.url, admin, webhooks, imageLevel: images?.level };
    this.#hosted.set(id, {
      server,
      ca: pki.ca,
      info,
      ui: new LazyUi(),
      logger: context.logger,
      images,
    });
    this.#events.started();
    return info;
  }

  async fork(id: number, parentId: number): Promise<ServerInfo> {
    const parent = this.#find(parentId);
    const context = this.#context(id);
    const server = await parent.server.fork(context);
    const info = { ...parent.info, url: server.url };
    this.#hosted.set(id, {
      ...parent,
      isFork: true,
      server,
      info,
      ui: new LazyUi(),
      logger: context.logger,
    });
    return info;
  }

  async addUser(id: number, { name, groups = [] }: UserOptions): Promise<TlsCredentials> {
    const { ca } = this.#find(id);
    return credentialsOf(
      ca,
      await issueUserCertificate(ca, { name, groups }, this.#clock.wallMs()),
    );
  }

  async loadImage(id: number, source: string): Promise<readonly string[]> {
    const { images } = this.#find(id);
    if (images === undefined)
      throw new Error('loadImage: start the server with "imageArchives: []"');
    return images.load(source);
  }

  snapshot(id: number): Promise<Snapshot> {
    return this.#find(id).server.snapshots.take();
  }

  async reset(id: number, snapshotId: string | undefined): Promise<unknown> {
    const { server, logger } = this.#find(id);
    const result = await server.snapshots.reset(snapshotId);
    // One test's failure must not hide the same failure in the next.
    logger.flush();
    return result;
  }

  ui(id: number): Promise<string> {
    const { ui, info } = this.#find(id);
    return ui.link({ shared: { url: info.url, tls: info.admin } });
  }

  /** Earlier resets and forks finish first; an advance of the clock is cut short. */
  async stop(id: number): Promise<readonly string[]> {
    const { server, ui, logger, images, isFork } = this.#find(id);
    this.#hosted.delete(id);
    await ui.close();
    await server.operations.runUrgently(() => server.close());
    logger.close();
    return isFork ? [] : (images?.unused() ?? []);
  }

  #find(id: number): Hosted {
    const hosted = this.#hosted.get(id);
    if (hosted === undefined) throw new Error('This keelson server was stopped');
    return hosted;
  }

  #context(id: number): ServiceContext & { readonly logger: ThrottledLogger } {
    const clock = this.#clock;
    const logger = new StderrLogger({
      writer: { write: (line) => this.#events.log(id, line) },
      level: 'warn',
      format: 'human',
      wallMs: () => clock.wallMs(),
    });
    // Each test may fail in its own way, and there is no level that would show the rest.
    const throttled = throttleWarnings(logger, clock, { causesMax: Infinity });
    return { clock, logger: throttled, random: systemRandom().random };
  }
}

/** Without `images`, none of their code is loaded. */
async function imagesOf(options: DecodedOptions): Promise<Images | undefined> {
  const { images, env = {} } = options;
  if (images === undefined) return undefined;
  const { loadImages } = require('../images/images') as typeof import('../images/images');
  return loadImages(options, { env });
}

function credentialsOf(ca: CertifiedKey, { certificate, key }: CertifiedKey): TlsCredentials {
  return { ca: ca.certificate, cert: certificate, key };
}
