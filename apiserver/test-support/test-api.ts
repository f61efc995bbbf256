/**
 * An API server on the model store and a manual clock, called without sockets. The tests of verbs,
 * responses and stages share it. With KEELSON_TEST_STORAGE=etcd it runs on a real etcd.
 */
import { createRequire } from 'node:module';
import { createSigningKey, readApiFile } from '../../base/node';
import { childSignal } from '../../base/async/child-signal';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { sourceOf } from '../../base/test-support/wait';
import { NamespaceLifecycle, type AdmissionPlugin } from '../admission';
import {
  createApiServer,
  type ApiServer,
  type ApiServerOptions,
  type ServerAddress,
} from '../api-server';
import {
  ServiceAccountTokens,
  WELL_KNOWN,
  type Authenticator,
  type Authorizer,
  type UserInfo,
} from '../auth';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import { requestEntityTooLarge } from '../machinery/status';
import { ManualClock } from '../../base/test-support/manual-clock';
import { STILL_CLOCK } from '../../base/test-support/still-clock';
import { ModelKv } from '../storage/test-support/model-kv';
import { copyDefaults, keepDefaults } from './default-objects';
import { NO_NETWORK } from './no-network';
import type { EtcdTestKv, TestKv } from './etcd-test-kv';

/** The optional parts of a test request. */
export interface TestRequest {
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** A fully read response. */
export interface TestAnswer {
  readonly status: number;
  readonly headers: ApiResponse['headers'];
  readonly text: string;
  /** The parsed body; empty if it is not JSON. */
  readonly json: TestDocument;
}

/** A parsed response, loosely typed for tests: absent fields are simply undefined. */
export interface TestDocument {
  readonly kind: string;
  readonly apiVersion: string;
  /** The HTTP code, if the document is a Status. */
  readonly code: number;
  readonly message: string;
  /** The event type, if the document is a watch event. */
  readonly type: string;
  readonly object: TestDocument;
  readonly metadata: TestMetadata;
  readonly spec: Readonly<Record<string, unknown>>;
  readonly status: { readonly replicas?: number; readonly conditions?: readonly unknown[] };
  readonly data: Readonly<Record<string, string>>;
  readonly items: readonly TestDocument[];
  readonly rows: readonly { readonly object: TestDocument | null }[];
  readonly columnDefinitions: readonly { readonly name: string }[];
  readonly paths: Readonly<Record<string, unknown>> & readonly string[];
}

/** Metadata of an object or a list. */
export interface TestMetadata {
  readonly labels?: Readonly<Record<string, string>>;
  readonly finalizers?: readonly string[];
  readonly deletionTimestamp?: string;
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly creationTimestamp: string;
  readonly generation: number;
  readonly continue: string;
  readonly remainingItemCount: number;
  readonly managedFields?: readonly TestBody[];
}

/** The body of a request. */
export type TestBody = Readonly<Record<string, unknown>>;

/** The user of all requests that send no `x-user`. */
const ADMIN: UserInfo = { name: 'admin', uid: '', groups: ['testers'], extra: {} };

/** Trusts the header `x-user`, as `name` or `name,group`; `wrong` is a wrong credential. */
const trusting: Authenticator = {
  authenticate(request) {
    const given = request.headers['x-user'];
    if (given === undefined) return Promise.resolve({ kind: 'user', user: ADMIN });
    if (given === 'anonymous') return Promise.resolve({ kind: 'notMine' });
    if (given === 'wrong') return Promise.resolve({ kind: 'rejected' });
    const [name = '', ...groups] = given.split(',');
    return Promise.resolve({ kind: 'user', user: { ...ADMIN, name, groups } });
  },
};

const allowing: Authorizer = { authorize: () => Promise.resolve({ isAllowed: true, reason: '' }) };

/** An open watch. */
export interface TestWatch {
  readonly answer: ApiResponse;
  readonly next: () => Promise<TestDocument>;
  /** Whether the stream ends here, cleanly. */
  readonly ended: () => Promise<boolean>;
  /** Stops reading, like a client that disconnects. */
  readonly close: () => Promise<void>;
}

// Loaded only where it is used.
const load = createRequire(__filename);
// eslint-disable-next-line no-restricted-globals -- which store the tests run on
const isOnEtcd = process.env['KEELSON_TEST_STORAGE'] === 'etcd';

/**
 * The simulated time between two checks of `until`, and the number of checks before it fails. A
 * real store needs more turns.
 */
const [TURN_MS, TURNS_MAX] = isOnEtcd ? [2, 25_000] : [10, 5_000];
/** Each server has its own seed, or its objects would get the uids of the copied defaults. */
let servers = 0;

/** A started server with its store and clock. */
export class TestApi {
  readonly clock: ManualClock;
  readonly kv: TestKv;
  readonly server: ApiServer;
  /** Aborts the requests that were sent, since tests leave their watches open. */
  readonly #clients = new AbortController();
  /** The newest response of `call`, which a wait that fails reports. */
  #last: { readonly request: string; readonly answer: TestAnswer } | undefined;

  constructor(
    options: Partial<ApiServerOptions> = {},
    clock = new ManualClock(),
    kv: TestKv = new ModelKv({ clock }),
  ) {
    this.clock = clock;
    this.kv = kv;
    this.server = createApiServer({
      kv: this.kv,
      clock: this.clock,
      sliceClock: STILL_CLOCK,
      random: new SeededRandom(`test-${++servers}`),
      logger: nullLogger,
      readApiFile,
      https: NO_NETWORK,
      // No controllers run unless a test asks for them.
      controllers: [],
      authenticators: () => [trusting],
      authorizer: () => allowing,
      serviceAccountTokens: new ServiceAccountTokens({
        issuer: 'https://issuer.test',
        signingKey: createSigningKey(),
        acceptedKeys: [],
      }),
      admissionPlugins: ({ storageOf }): readonly AdmissionPlugin[] => [
        new NamespaceLifecycle(storageOf({ group: '', resource: 'namespaces' })),
      ],
      ...options,
    });
  }

  /** Sends a request and returns the response without reading its body. */
  send(method: string, url: string, options: TestRequest = {}): Promise<ApiResponse> {
    const [path = '', query = ''] = url.split('?');
    const { body } = options;
    const bytes =
      body instanceof Uint8Array
        ? body
        : new TextEncoder().encode(
            typeof body === 'string' ? body : body === undefined ? '' : JSON.stringify(body),
          );
    const request: ApiRequest = {
      method,
      path,
      query: new URLSearchParams(query),
      rawQuery: query,
      headers: { ...options.headers },
      certificate: undefined,
      remoteAddress: '127.0.0.1',
      readBody: (limit) =>
        bytes.length > limit
          ? Promise.reject(requestEntityTooLarge({ limit }))
          : Promise.resolve(bytes),
      signal: options.signal ?? childSignal(this.#clients.signal).signal,
    };
    return this.server.handle(request);
  }

  /** Aborts open requests and closes the server. */
  async close(): Promise<void> {
    this.#clients.abort();
    await this.server.close();
  }

  /** Sends a request and reads the whole response. */
  async call(method: string, url: string, options: TestRequest = {}): Promise<TestAnswer> {
    const { status, headers, body } = await this.send(method, url, options);
    const chunks: Uint8Array[] = [];
    if (body instanceof Uint8Array) chunks.push(body);
    else for await (const chunk of body) chunks.push(chunk);
    const text = Buffer.concat(chunks).toString('utf8');
    const isJson = String(headers['content-type']).startsWith('application/json');
    const answer = {
      status,
      headers,
      text,
      json: (isJson ? JSON.parse(text) : {}) as TestDocument,
    };
    this.#last = { request: `${method} ${url}`, answer };
    return answer;
  }

  get(url: string, headers: Readonly<Record<string, string>> = {}): Promise<TestAnswer> {
    return this.call('GET', url, { headers });
  }

  post(url: string, body: unknown): Promise<TestAnswer> {
    return this.call('POST', url, { body });
  }

  put(url: string, body: unknown): Promise<TestAnswer> {
    return this.call('PUT', url, { body });
  }

  patch(url: string, type: 'merge' | 'json' | 'strategic', body: unknown): Promise<TestAnswer> {
    const subtype = {
      merge: 'merge-patch',
      json: 'json-patch',
      strategic: 'strategic-merge-patch',
    };
    const headers = { 'content-type': `application/${subtype[type]}+json` };
    return this.call('PATCH', url, { body, headers });
  }

  /** Server-side apply; `query` begins with the field manager's name. */
  apply(url: string, query: string, body: unknown): Promise<TestAnswer> {
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    return this.call('PATCH', `${url}?fieldManager=${query}`, { body, headers });
  }

  delete(url: string, body?: unknown): Promise<TestAnswer> {
    return this.call('DELETE', url, { body });
  }

  /**
   * Advances the clock in small steps, letting the server work, until `isSo` holds. A failure names
   * `what`, and the last response that arrived during the wait.
   */
  async until(isSo: () => Promise<boolean>, what = sourceOf(isSo)): Promise<void> {
    const before = this.#last;
    for (let turn = 0; turn < TURNS_MAX; turn++) {
      if (await isSo()) return;
      this.clock.advance(TURN_MS);
      // etcd responds in real time, so wait for at least one round trip.
      if (isOnEtcd) await this.kv.currentRevision();
      // eslint-disable-next-line no-restricted-globals -- a turn of the event loop, not a time
      await new Promise((resolve) => setImmediate(resolve));
    }
    const last = this.#last === before ? undefined : this.#last;
    const seen = last === undefined ? '' : `; ${last.request} last returned ${shown(last.answer)}`;
    throw new Error(`Not within ${TURNS_MAX * TURN_MS} virtual ms: ${what}${seen}`);
  }

  /** Waits until there is no such object. */
  untilGone(url: string): Promise<void> {
    return this.until(async () => (await this.get(url)).status === 404, `${url} is gone`);
  }

  /** Opens a watch; its events come out of the iterator one by one. */
  async watch(url: string, options: TestRequest = {}): Promise<TestWatch> {
    const { signal, end } = childSignal(this.#clients.signal);
    const answer = await this.send('GET', url, { signal, ...options });
    const events = linesOf(answer);
    const next = async (): Promise<TestDocument> => {
      const result = await events.next();
      if (result.done === true) throw new Error('Cannot read an event as the watch has ended');
      return result.value;
    };
    const ended = async (): Promise<boolean> => (await events.next()).done === true;
    const close = async (): Promise<void> => {
      end();
      await events.return();
    };
    return { answer, next, ended, close };
  }
}

/** The status and the start of the body, without `managedFields`, which would fill it. */
function shown({ status, text, json }: TestAnswer): string {
  const brief = JSON.stringify(json, (key, value: unknown) =>
    key === 'managedFields' ? undefined : value,
  );
  return `${status} ${(brief === '{}' ? text : brief).slice(0, 2_000)}`;
}

/** A member of `system:masters`, for the header `x-user`. */
export const MASTER = `root,${WELL_KNOWN.mastersGroup}`;

/** Starts a server; it is closed at the end of the test. */
export async function startTestApi(
  t: { teardown(fn: () => Promise<void>): void },
  options: Partial<ApiServerOptions> & { readonly address?: ServerAddress } = {},
): Promise<TestApi> {
  const clock = options.clock instanceof ManualClock ? options.clock : new ManualClock();
  const kv = await openTestKv(clock);
  const isCopied = await copyDefaults(kv, options);
  const api = new TestApi(
    isCopied ? { ...options, bootstrap: ['keptObjects'] } : options,
    clock,
    kv,
  );
  await api.server.start(options.address);
  if (!isCopied) await keepDefaults(kv, options);
  t.teardown(async () => {
    await api.close();
    if ('close' in kv) (kv as EtcdTestKv).close();
  });
  return api;
}

async function openTestKv(clock: ManualClock): Promise<TestKv> {
  if (!isOnEtcd) return new ModelKv({ clock });
  const { EtcdTestKv } = load('./etcd-test-kv') as typeof import('./etcd-test-kv');
  return EtcdTestKv.open(clock);
}

async function* linesOf({ body }: ApiResponse): AsyncGenerator<TestDocument, void, undefined> {
  if (body instanceof Uint8Array) throw new Error(`no stream: ${Buffer.from(body).toString()}`);
  let rest = '';
  for await (const chunk of body) {
    rest += Buffer.from(chunk).toString('utf8');
    const lines = rest.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) yield JSON.parse(line) as TestDocument;
  }
  if (rest !== '') throw new Error(`the watch ended inside a line: ${rest}`);
}
