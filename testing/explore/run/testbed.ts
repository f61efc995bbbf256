/** An in-memory server with the scenario's manifests, and the means to act on it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ControlParts } from '../../../apiserver/workbench-surface';
import type { ApiHandler } from '../../../apiserver/machinery/api-handler';
import type { Json } from '../../../apiserver/machinery/object';
import { utf8 } from '../../../base/encoding/bytes';
import type { CertifiedKey } from '../../../base/node';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { renderKubeconfig } from '../../../setup/data-dir/kubeconfig-text';
import { installManifests } from '../../manifests/install-manifests';
import type { MemoryServer } from '../../memory/start-memory-server';
import { ObjectClient, type Send } from '../../client/object-client';
import { ADMIN_PROFILE } from '../../../setup/pki/profiles';
import type { ServiceContext } from '../../../runtime/service';
import type { StartUp } from '../model/recording';
import type { Scenario } from '../model/scenario';
import { OperatorPods } from './operator-pods';
import type { Origin } from './origin';
import { preparePorts, type JobPorts } from './ports';

interface TestbedParts {
  readonly origin: Origin;
  readonly server: MemoryServer;
  readonly directory: string;
  readonly ports: JobPorts;
  /** The id of the snapshot that runs start from. */
  readonly initial: string;
}

/** Serves one run at a time. */
export class Testbed {
  readonly operatorUsers: readonly string[];
  /** Undefined if the operator is a command. */
  readonly pods: OperatorPods | undefined;
  /** Holds the kubeconfigs. */
  readonly directory: string;
  readonly ports: JobPorts;
  readonly adminKubeconfig: string;
  readonly operatorKubeconfig: string;
  /** Makes requests as the administrator. */
  readonly send: Send;
  readonly objects: ObjectClient;
  readonly #server: MemoryServer;
  readonly #origin: Origin;
  readonly #initial: string;
  #started: { readonly id: string; readonly startUp: StartUp } | undefined;

  static async fork(origin: Origin, scenario: Scenario, context: ServiceContext): Promise<Testbed> {
    const server = await origin.server.fork(context);
    const directory = mkdtempSync(join(tmpdir(), 'keelson-explore-'));
    try {
      const nowMs = context.clock.wallMs();
      const ports = await preparePorts(scenario, { ca: origin.pki.ca, directory, nowMs });
      const settle = (): Promise<unknown> => server.operations.settle();
      await installManifests({ ...server.parts, settle }, ports.manifests);
      const { id: initial } = await server.snapshots.take();
      return new Testbed({ origin, server, directory, ports, initial });
    } catch (error) {
      rmSync(directory, { recursive: true, force: true });
      await server.close();
      throw error;
    }
  }

  private constructor({ origin, server, directory, ports, initial }: TestbedParts) {
    this.#server = server;
    this.#origin = origin;
    this.#initial = initial;
    this.directory = directory;
    this.ports = ports;
    this.operatorUsers = origin.operatorUsers;
    this.pods = OperatorPods.of(server);
    // As in a data directory, so that it leads keelson's own commands to this server.
    this.adminKubeconfig = dataPaths(directory).kubeconfig;
    this.operatorKubeconfig = join(directory, 'operator.kubeconfig');
    this.#writeKubeconfig(this.adminKubeconfig, 'admin', origin.pki.admin);
    this.#writeKubeconfig(this.operatorKubeconfig, 'operator', origin.operator);
    this.send = sendAsAdmin(server.api.handle);
    this.objects = new ObjectClient(this.send);
  }

  get parts(): ControlParts {
    return this.#server.parts;
  }

  /** Whether the server may call the operator. */
  get hasWebhooks(): boolean {
    return this.ports.webhooks !== undefined || this.pods !== undefined;
  }

  /** The time until one of the server's controllers acts by itself; `Infinity` if none will. */
  get nextTimerInMs(): number {
    return this.#server.clusterClock.nextScheduledInMs;
  }

  /**
   * Returns to the state before the operator's first start. With `skipsStartUp` it returns to the
   * saved state after that start, if there is one, and resolves with what had happened until then.
   */
  async reset({ skipsStartUp }: { readonly skipsStartUp: boolean }): Promise<StartUp | undefined> {
    const { snapshots, clusterClock } = this.#server;
    const started = skipsStartUp ? this.#started : undefined;
    await snapshots.reset(started?.id ?? this.#initial);
    // A Deployment that is not ready has a deadline, for which the reset has turned the clock back.
    // The operator would find the timestamps older with each run.
    const { leadMs } = clusterClock.position;
    if (this.pods !== undefined) clusterClock.jumpTo(clusterClock.monotonicMs() - leadMs);
    return started?.startUp;
  }

  /** Saves the state after the operator's first start. Not for a command, which may keep more. */
  async saveStartUp(startUp: StartUp): Promise<void> {
    if (this.pods === undefined) return;
    this.#started ??= { id: (await this.#server.snapshots.take()).id, startUp };
  }

  /** Calls a route under `/keelson/v1/`. */
  async control<Result>(
    method: string,
    route: string,
    options: { readonly query?: Record<string, string>; readonly body?: object } = {},
  ): Promise<Result> {
    const { query = {}, body } = options;
    const { signal } = new AbortController();
    const request = { method, path: `/keelson/v1/${route}`, query, signal };
    const complete = body === undefined ? request : { ...request, body: body as Json };
    return (await this.parts.loopback.send(complete)) as Result;
  }

  async close(): Promise<void> {
    rmSync(this.directory, { recursive: true, force: true });
    await this.#server.close();
  }

  #writeKubeconfig(file: string, user: string, credentials: CertifiedKey): void {
    const authority = this.#origin.pki.ca.certificate;
    const contexts = [{ name: 'keelson', server: this.#server.url }];
    const text = renderKubeconfig({ ...credentials, authority, user, contexts });
    writeFileSync(file, text, { mode: 0o600 });
  }
}

/** Sends in-process requests as the administrator. Unlike loopback requests, they are logged. */
function sendAsAdmin(handle: ApiHandler): Send {
  return async (target, { method, headers, body = '' }) => {
    const { pathname: path, searchParams: query } = new URL(target, 'https://keelson');
    const response = await handle({
      method,
      path,
      query,
      headers: { 'user-agent': 'keelson-explore', 'content-type': 'application/json', ...headers },
      certificate: ADMIN_PROFILE,
      remoteAddress: 'loopback',
      readBody: () => Promise.resolve(utf8(body)),
      signal: new AbortController().signal,
    });
    const chunks: Uint8Array[] = [];
    if (response.body instanceof Uint8Array) chunks.push(response.body);
    else for await (const chunk of response.body) chunks.push(chunk);
    return new Response(Buffer.concat(chunks), {
      status: response.status,
      headers: { 'content-type': String(response.headers['content-type']) },
    });
  };
}
