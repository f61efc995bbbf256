/** Serves `/keelson/v1/`: requires cluster-admin, finds the route and encodes its result. */
import type { Flow } from '../../base/async/scheduler';
import { childSignal } from '../../base/async/child-signal';
import { utf8 } from '../../base/encoding/bytes';
import { WELL_KNOWN, type Authorizer, type UserInfo } from '../auth';
import { CONTROL_PREFIX, isControlPath, type RequestContext } from '../http';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import { ConfigError } from '../machinery/config-field';
import { isJsonObject, parseJson, stringifyJson } from '../machinery/json';
import type { JsonObject } from '../machinery/object';
import {
  ApiError,
  badRequest,
  escapeForbiddenText,
  forbidden,
  isApiError,
  methodNotAllowed,
  quoted,
} from '../machinery/status';
import { oneOf } from './query';
import type { ControlRoute } from './route';

const BODY_BYTES_MAX = 3 * 1024 * 1024;

const NEEDS_FLAG =
  'use --enable-faults, `keelson up --memory` or startCluster({ enableFaults: true })';
const NEEDS_WORKLOADS =
  'it needs --workloads or { workloads: true }, and on a durable cluster --enable-faults too';
const NEEDS_MEMORY =
  'a durable cluster never serves it; use `keelson up --memory`, `keelson envtest` or startKeelson()';

/** How to turn on the optional routes, by their first path segment. */
const HOW_TO_ENABLE: ReadonlyMap<string, string> = new Map([
  ['faults', NEEDS_FLAG],
  ['findings', NEEDS_FLAG],
  ['rbac', NEEDS_FLAG],
  ['pod-rules', NEEDS_WORKLOADS],
  ['nodes', NEEDS_WORKLOADS],
  ['clock', NEEDS_MEMORY],
  ['reset', NEEDS_MEMORY],
  ['snapshots', NEEDS_MEMORY],
]);

/** Only a cluster-wide rule with wildcards for verbs, groups and resources allows this target. */
const ALL_RESOURCES = {
  kind: 'resource',
  group: '*',
  version: '*',
  resource: '*',
  subresource: '',
  namespace: '',
  name: '',
} as const;

/** A 404 with a free-form message. */
export function controlNotFound(message: string): ApiError {
  return new ApiError({ code: 404, reason: 'NotFound', message });
}

/** The control routes of one API server. */
export class RouteTable {
  readonly #routes: readonly ControlRoute[];
  readonly #authorizer: Authorizer;
  readonly #stopping: AbortSignal;

  constructor(routes: readonly ControlRoute[], authorizer: Authorizer, stopping: AbortSignal) {
    const index = routes.map(({ method, path }) => `${method} ${CONTROL_PREFIX}/${path}`);
    this.#routes = [{ method: 'GET', path: '', handle: () => ({ routes: index }) }, ...routes];
    this.#authorizer = authorizer;
    this.#stopping = stopping;
  }

  /** Resolves with undefined for a path outside `/keelson/v1/`. */
  async serve(context: RequestContext): Promise<ApiResponse | undefined> {
    const { info, request, user, flow } = context;
    if (!isControlPath(info.path)) return undefined;
    await this.#requireClusterAdmin(user, info.path);
    const path = info.path.slice(CONTROL_PREFIX.length + 1);
    const route = this.#find(request.method, path);
    checkQuery(route, request.query);
    const body = await readJsonBody(request);
    const { signal, end } = childSignal(this.#stopping);
    context.signal.addEventListener('abort', end, { once: true });
    if (context.signal.aborted) end();
    const params = matchPath(route.path, path) ?? {};
    const input = { params, query: request.query, body, user, signal, flow };
    try {
      if ('stream' in route) {
        const lines = encodeLines(await route.stream(input), flow, end);
        const headers = { 'content-type': 'application/x-ndjson' };
        return { status: 200, headers, body: lines, hasMessages: true };
      }
      const document = await route.handle(input);
      end();
      await flow.turn();
      const headers = { 'content-type': 'application/json' };
      return { status: route.status ?? 200, headers, body: encodeLine(document) };
    } catch (error) {
      end();
      throw error instanceof ConfigError ? badRequest(error.message) : error;
    }
  }

  /** Requires cluster-admin. Authorizing the URL is too weak: monitoring roles often allow all. */
  async #requireClusterAdmin(user: UserInfo, path: string): Promise<void> {
    const decision = await this.#authorizer.authorize({ user, verb: '*', target: ALL_RESOURCES });
    if (decision.isAllowed && user.name !== WELL_KNOWN.anonymousUser) return;
    const why = `User ${quoted(user.name)} cannot use ${quoted(path)}: it requires cluster-admin`;
    throw forbidden({ group: '', resource: '' }, '', escapeForbiddenText(why));
  }

  #find(method: string, path: string): ControlRoute {
    const candidates = this.#routes.filter((each) => matchPath(each.path, path) !== undefined);
    const route = candidates.find((each) => each.method === method);
    if (route !== undefined) return route;
    const url = `${CONTROL_PREFIX}/${path}`;
    if (candidates.length > 0) {
      const methods = candidates.map((each) => each.method).join(' or ');
      throw methodNotAllowed(`${url} does not support ${method}: use ${methods}`);
    }
    const [feature = ''] = path.split('/');
    const isEnabled = this.#routes.some((each) => each.path.split('/')[0] === feature);
    const hint = isEnabled ? undefined : HOW_TO_ENABLE.get(feature);
    if (hint !== undefined) throw controlNotFound(`${url} is not enabled: ${hint}`);
    throw controlNotFound(`unknown route ${url}: GET ${CONTROL_PREFIX} lists the routes`);
  }
}

function matchPath(pattern: string, path: string): Record<string, string> | undefined {
  const expected = pattern.split('/');
  const actual = path.split('/');
  if (expected.length !== actual.length) return undefined;
  const params: Record<string, string> = {};
  for (const [i, segment] of expected.entries()) {
    if (segment.startsWith(':')) params[segment.slice(1)] = actual[i] ?? '';
    else if (segment !== actual[i]) return undefined;
  }
  return params;
}

function checkQuery({ query: known = [] }: ControlRoute, query: URLSearchParams): void {
  for (const name of query.keys()) {
    // client-go adds `timeout`, which the pipeline applies.
    if (name !== 'timeout') oneOf('option', name, known);
  }
}

/** Ignores the content type, so that plain `curl -d` works. */
async function readJsonBody(request: ApiRequest): Promise<JsonObject> {
  if (request.method === 'GET') return {};
  const bytes = await request.readBody(BODY_BYTES_MAX);
  if (bytes.length === 0) return {};
  const parsed = parseJson(bytes);
  if (parsed.kind === 'invalid') throw badRequest(`the body is not JSON: ${parsed.message}`);
  if (!isJsonObject(parsed.value)) throw badRequest('the body must be a JSON object');
  return parsed.value;
}

function encodeLine(document: object): Uint8Array {
  return utf8(`${stringifyJson(document as JsonObject)}\n`);
}

async function* encodeLines(
  documents: AsyncIterable<object>,
  flow: Flow,
  onEnd: () => void,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const document of documents) {
      await flow.turn();
      yield encodeLine(document);
    }
  } catch (error) {
    if (!isApiError(error)) throw error;
    yield encodeLine(error.status);
  } finally {
    onEnd();
  }
}
