/** A server process with a heap of 512 MiB, and the cases that it must survive. */
import { Agent } from 'node:https';
import { objectAt, textAt } from '../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../apiserver/machinery/object';
import type { Target } from '../../apiserver/test-support/tls-client';
import { pollUntil } from '../../base/test-support/wait';
import type { Step } from '../differential/apiserver/cases/case';
import { runKeelsonUp } from '../differential/apiserver/servers/keelson-up';
import { sendOverHttp } from '../differential/apiserver/servers/send-over-http';
import {
  USERS,
  type Request,
  type Response,
  type Server,
} from '../differential/apiserver/servers/server';
import { Workspace } from '../launch/workspace';
import { grownValue, rearranged, type Case } from './cases';

/** The server's own timeout, which cannot end work that holds its thread. */
const DEADLINE_MS = 60_000;

/** The failures that kube-apiserver too reports as a 500 without a reason. */
const KUBERNETES_500 = [
  /^etcdserver: request is too large/,
  /^rpc error: code = ResourceExhausted/,
  /^failed to create typed patch object/,
  /^failed to convert new object/,
  /^resourceVersion should not be set/,
  /^cannot merge a list of maps/,
  /does not contain declared merge key: \w+$/,
];

const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';

/** `keelson up --memory`, with two clients. */
export class SmallServer implements Server {
  readonly #workspace: Workspace;
  readonly #target: Target;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #bystander = new Agent({ keepAlive: true });
  #cases = 0;

  private constructor(workspace: Workspace, target: Target) {
    this.#workspace = workspace;
    this.#target = target;
  }

  static async start(): Promise<SmallServer> {
    const workspace = new Workspace('hostile-sizes');
    const env = { NODE_OPTIONS: '--max-old-space-size=512' };
    const options = { kind: 'memory', features: {}, users: USERS, flags: [], env } as const;
    return new SmallServer(workspace, await runKeelsonUp(workspace, options));
  }

  /** Rejects if the server does not respond, or fails. */
  async send(request: Request, agent = this.#agent): Promise<Response> {
    const deadline = setTimeout(() => agent.destroy(), DEADLINE_MS);
    const what = `${request.method} ${request.path.slice(0, 200)}`;
    const response = await sendOverHttp(agent, this.#target, request)
      .catch((cause: unknown) => {
        throw new Error(`No response to ${what}`, { cause });
      })
      .finally(() => clearTimeout(deadline));
    if (response.code < 500) return response;
    const message = textAt(JSON.parse(response.text) as Json, 'message');
    if (KUBERNETES_500.some((each) => each.test(message))) return response;
    throw new Error(`${response.code} for ${what}: ${message.slice(0, 500)}`);
  }

  /** Runs a case in a namespace of its own. Resolves with the status of its grown request. */
  async run(one: Case): Promise<number> {
    const namespace = `n${++this.#cases}`;
    const named = <T>(value: T): T =>
      JSON.parse(JSON.stringify(value).replaceAll('$NS', namespace)) as T;
    const { object, prerequisites, stored, createPath } = named(one.subject);
    const created: string[] = [];
    const isCreate = one.write.method === 'POST';
    await this.#prepare(created, [
      { method: 'POST', path: '/api/v1/namespaces', body: { metadata: { name: namespace } } },
      {
        method: 'POST',
        path: `/api/v1/namespaces/${namespace}/serviceaccounts`,
        body: { metadata: { name: 'default' } },
      },
      ...prerequisites,
      ...(isCreate || !stored ? [] : [{ method: 'POST', path: stored.path, body: stored.object }]),
    ]);
    const objectPath = `${stored?.path ?? ''}/${textAt(object, 'metadata', 'name')}`;
    const { code, value } = await this.#write(
      one,
      object,
      isCreate ? (createPath ?? '') : objectPath,
    );
    if (code < 300 && stored !== undefined) {
      if (isCreate) created.push(objectPath);
      // Now the old object is large too.
      else await this.#write(one, object, objectPath, rearranged(value));
      await this.#call({ method: 'GET', path: stored.path, headers: { accept: TABLE } });
    }
    for (const path of created.slice(2).reverse()) await this.#remove(path);
    return code;
  }

  async close(): Promise<void> {
    this.#agent.destroy();
    this.#bystander.destroy();
    await this.#workspace.close();
  }

  async #prepare(created: string[], steps: readonly Step[]): Promise<void> {
    for (const step of steps) {
      if (step.until !== undefined) {
        await pollUntil(async () => (await this.#call(step)).code === 200);
        continue;
      }
      const { code, text } = await this.#call(step);
      if (code !== 201) throw new Error(`${code} for the set-up at ${step.path}: ${text}`);
      created.push(`${step.path}/${textAt(step.body, 'metadata', 'name')}`);
    }
  }

  /** Sends the grown request. Another client asks during it, and after it. */
  async #write(
    one: Case,
    sample: JsonObject,
    path: string,
    given?: Json,
  ): Promise<{ readonly code: number; readonly value: Json }> {
    const { subject, dimension, write } = one;
    const { method, contentType } = write;
    const object = method === 'PUT' ? await this.#atCurrentVersion(sample, path) : sample;
    const value = given ?? grownValue(one, object);
    const part = subject.subresource || (dimension.path[0] === 'status' ? '/status' : '');
    const isDryRun = subject.stored === undefined;
    const request = {
      method,
      path: `${path}${method === 'POST' ? '' : part}?fieldManager=grown&pretty=true${isDryRun ? '&dryRun=All' : ''}`,
      headers: { 'content-type': contentType },
      body: '',
      bytes: write.body(object, dimension, value),
    };
    const [{ code }] = await Promise.all([this.send(request), this.#askAsBystander()]);
    await this.#askAsBystander();
    return { code, value };
  }

  async #atCurrentVersion(object: JsonObject, path: string): Promise<JsonObject> {
    const { text } = await this.#call({ method: 'GET', path });
    const resourceVersion = textAt(JSON.parse(text) as Json, 'metadata', 'resourceVersion');
    return { ...object, metadata: { ...objectAt(object, 'metadata'), resourceVersion } };
  }

  async #askAsBystander(): Promise<void> {
    const request = { method: 'GET', path: '/api/v1/namespaces/default', headers: {}, body: '' };
    const { code } = await this.send(request, this.#bystander);
    if (code !== 200) throw new Error(`${code} for another client`);
  }

  async #remove(path: string): Promise<void> {
    await this.#call({ method: 'DELETE', path: `${path}?gracePeriodSeconds=0` });
    await this.#call({ method: 'PATCH', path, body: { metadata: { finalizers: null } } });
  }

  #call({ method, path, headers = {}, body }: Step): Promise<Response> {
    return this.send({
      method,
      path,
      headers,
      body: body === undefined ? '' : JSON.stringify(body),
    });
  }
}
