/** The inspection page's connections to the API servers. */
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { InspectionRoutes, UiTarget } from '../../apiserver/control';
import { CommandError, describeFailure } from '../../base/failure';
import { Authors } from '../../admin/api/authors';
import { ControlClient, ControlError } from '../../admin/api/client';
import type { ControlTarget } from '../../setup/kubeconfig/control-target';
import { authoredChanges, authoredHistory } from './authored';

/** The API servers of a cluster. */
export interface UiTargets {
  /** The only server, or the port that balances across them. */
  readonly shared: ControlTarget;
  /** By name, if there are several. */
  readonly servers?: ReadonlyMap<string, ControlTarget>;
  /** The servers that may know the author of a change; by default `servers`. */
  readonly peers?: readonly ControlTarget[];
}

interface Forwarding {
  readonly isPerServer: boolean;
  /** How long the API server may stay silent before the page is told. */
  readonly idleTimeoutMs: number;
  readonly withAuthors?: typeof authoredHistory;
}

const STORE_READ: Forwarding = { isPerServer: false, idleTimeoutMs: 65_000 };
const POLL: Forwarding = { isPerServer: true, idleTimeoutMs: 10_000 };

/** The allow-list. Other routes write, or return Secrets unmasked. */
const ROUTES: ReadonlyMap<string, Forwarding> = new Map<keyof InspectionRoutes, Forwarding>([
  ['changes', { isPerServer: false, idleTimeoutMs: 20_000, withAuthors: authoredChanges }],
  ['history', { ...STORE_READ, withAuthors: authoredHistory }],
  ['compare', STORE_READ],
  ['tree', STORE_READ],
  ['object', STORE_READ],
  ['log', STORE_READ],
  ['requests', POLL],
  ['watches', POLL],
  ['cluster', POLL],
  ['findings', { ...STORE_READ, isPerServer: true }],
]);

/** Forwards a route and its query, and none of the browser's headers. */
export class Upstream {
  readonly #locate: () => UiTargets;
  readonly #clients = new Map<ControlTarget, ControlClient>();
  readonly #changedMs: () => number | undefined;
  #locatedMs: number | undefined;
  #targets: UiTargets;
  #authors: Authors | undefined;

  /**
   * A restart may change the servers, ports and credentials. `locate` runs again after a failure,
   * and when `changedMs` changes: a cluster serves before it has rewritten its kubeconfig.
   */
  constructor(locate: () => UiTargets, changedMs: () => number | undefined = () => undefined) {
    this.#locate = locate;
    this.#changedMs = changedMs;
    this.#locatedMs = changedMs();
    this.#targets = locate();
  }

  session(): Pick<UiTarget, 'url' | 'servers'> {
    if (this.#changedMs() !== this.#locatedMs) this.#relocate();
    const { shared, servers } = this.#targets;
    return { url: shared.url, servers: [...(servers?.keys() ?? [])] };
  }

  /** Resolves with the API server's response, or rejects with a `ControlError`. */
  async open(
    route: string,
    search: URLSearchParams,
    signal: AbortSignal,
  ): Promise<{ readonly status: number; readonly body: Readable }> {
    const forwarding = ROUTES.get(route);
    if (forwarding === undefined) throw new ControlError(404, 'The page has no such route.');
    const { isPerServer, idleTimeoutMs } = forwarding;
    const target = isPerServer ? this.#server(search.get('server') ?? '') : this.#targets.shared;
    const names = [...search.keys()].filter((name) => name !== 'server');
    const query = Object.fromEntries(names.map((name) => [name, search.getAll(name)]));
    const client = this.#clientOf(target);
    try {
      const response = await client.open('GET', route, { query, signal, idleTimeoutMs });
      const isJson = response.headers['content-type']?.includes('json') === true;
      // To the page, a 401 would mean that its own token is wrong.
      const { statusCode: status = 502 } = response;
      if (isJson && status !== 401)
        return { status, body: this.#bodyOf(response, client, forwarding) };
      response.destroy();
      throw new CommandError(`${target.url} responded with ${status}.`);
    } catch (error) {
      if (!signal.aborted) this.#relocate();
      throw new ControlError(502, describeFailure(error));
    }
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
    this.#authors = undefined;
  }

  #bodyOf(response: IncomingMessage, source: ControlClient, { withAuthors }: Forwarding): Readable {
    const peers = this.#targets.peers ?? this.#targets.servers?.values().toArray() ?? [];
    if (!withAuthors || peers.length === 0 || response.statusCode !== 200) return response;
    const authors = (this.#authors ??= new Authors(peers.map((peer) => this.#clientOf(peer))));
    return Readable.from(withAuthors(response, (changes) => authors.complete(source, changes)));
  }

  #clientOf(target: ControlTarget): ControlClient {
    return this.#clients.getOrInsertComputed(target, () => new ControlClient(target));
  }

  #server(name: string): ControlTarget {
    const { shared, servers } = this.#targets;
    const [first = shared] = servers?.values() ?? [];
    const target = name === '' ? first : servers?.get(name);
    if (target === undefined) throw new ControlError(400, `Unknown API server "${name}".`);
    return target;
  }

  #relocate(): void {
    this.#locatedMs = this.#changedMs();
    try {
      const targets = this.#locate();
      if (isDeepStrictEqual(targets, this.#targets)) return;
      this.close();
      this.#targets = targets;
    } catch (error) {
      // A stopped cluster may have no kubeconfig until it starts again.
      if (!(error instanceof CommandError)) throw error;
    }
  }
}
