/** One in-memory server with the scenario's manifests, and the means to act on it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ControlParts } from '../../../apiserver/control';
import type { ApiHandler } from '../../../apiserver/machinery/api-handler';
import type { Json } from '../../../apiserver/machinery/object';
import { utf8 } from '../../../base/encoding/bytes';
import type { CertifiedKey } from '../../../base/node';
import { renderKubeconfig } from '../../../runtime/data-dir/kubeconfig-text';
import {
  createMemoryPki,
  issueUserCertificate,
  type MemoryPki,
} from '../../../runtime/memory/credentials';
import { startMemoryServer, type MemoryServer } from '../../../runtime/memory/start-memory-server';
import { ObjectClient, type Send } from '../../../runtime/client/objects/object-client';
import { ADMIN_PROFILE } from '../../../runtime/pki/profiles';
import type { ServiceContext } from '../../../runtime/service';
import type { Scenario } from '../model/scenario';

interface Credentials {
  readonly pki: MemoryPki;
  readonly operatorUser: string;
  readonly operator: CertifiedKey;
}

/** Serves one run at a time. */
export class Testbed {
  readonly operatorUser: string;
  /** Holds the kubeconfigs. */
  readonly directory = mkdtempSync(join(tmpdir(), 'keelson-explore-'));
  readonly adminKubeconfig: string;
  readonly operatorKubeconfig: string;
  /** Makes requests as the administrator. */
  readonly send: Send;
  readonly objects: ObjectClient;
  readonly #server: MemoryServer;
  readonly #credentials: Credentials;

  static async start(scenario: Scenario, context: ServiceContext): Promise<Testbed> {
    const { manifests, controllers, workloads } = scenario;
    const nowMs = context.clock.wallMs();
    const pki = await createMemoryPki([], nowMs);
    const user = operatorOf(scenario);
    const operator = await issueUserCertificate(pki.ca, user, nowMs);
    const server = await startMemoryServer({ pki, manifests, controllers, workloads }, context);
    return new Testbed(server, { pki, operator, operatorUser: user.name });
  }

  private constructor(server: MemoryServer, credentials: Credentials) {
    this.#server = server;
    this.#credentials = credentials;
    this.operatorUser = credentials.operatorUser;
    this.adminKubeconfig = this.#writeKubeconfig('admin', credentials.pki.admin);
    this.operatorKubeconfig = this.#writeKubeconfig('operator', credentials.operator);
    this.send = sendAsAdmin(server.api.handle);
    this.objects = new ObjectClient(this.send);
  }

  get parts(): ControlParts {
    return this.#server.parts;
  }

  /** Another testbed, whose initial state is the current state of this one. */
  async fork(context: ServiceContext): Promise<Testbed> {
    return new Testbed(await this.#server.fork(context), this.#credentials);
  }

  async reset(): Promise<void> {
    await this.#server.snapshots.reset();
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

  #writeKubeconfig(user: string, credentials: CertifiedKey): string {
    const file = join(this.directory, `${user}.kubeconfig`);
    const authority = this.#credentials.pki.ca.certificate;
    const contexts = [{ name: 'keelson', server: this.#server.url }];
    const text = renderKubeconfig({ ...credentials, authority, user, contexts });
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  }
}

function operatorOf({ serviceAccount }: Scenario): { name: string; groups: readonly string[] } {
  if (serviceAccount === undefined) return { name: 'operator', groups: ['system:masters'] };
  const { namespace, name } = serviceAccount;
  return {
    name: `system:serviceaccount:${namespace}:${name}`,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`],
  };
}

/** Unlike loopback requests, these are logged like those of any client. */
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
