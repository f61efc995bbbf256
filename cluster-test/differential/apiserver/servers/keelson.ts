/** keelson's API server in this process, on the in-memory model of the store. */
import { createApiServer } from '../../../../apiserver';
import {
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  unionAuthorizer,
  type Authenticator,
} from '../../../../apiserver/auth';
import type { FeatureSettings } from '../../../../apiserver/features';
import { splitUrl } from '../../../../apiserver/http/server/request-head';
import type { ApiHandler } from '../../../../apiserver/machinery/api-handler';
import { requestEntityTooLarge } from '../../../../apiserver/machinery/status';
import { ModelKv } from '../../../../apiserver/storage/test-support/model-kv';
import { allPlugins } from '../../../../apiserver/test-support/guarded-api';
import { confinedHttpsClient } from '../../../../apiserver/test-support/webhook-server';
import { createSigningKey, readApiFile, RealClock } from '../../../../base/node';
import { nullLogger } from '../../../../base/ports/logger';
import { SeededRandom } from '../../../../base/ports/random';
import { STORE_LIMITS } from '../../../../store/index';
import { ISSUER } from '../../../launch/kube-apiserver';
import { frontProxyPki } from './front-proxy';
import {
  flowUidsOf,
  headersOf,
  readContent,
  USERS,
  type Request,
  type Response,
  type Server,
  type ServerOptions,
} from './server';

/** Ends a watch that should have been rejected or timed out. */
const WATCH_MS_MAX = 10_000;

const staticTokens: Authenticator = {
  authenticate({ headers }) {
    const user = USERS.find(({ name }) => headers['authorization'] === `Bearer ${name}`);
    return Promise.resolve(user === undefined ? { kind: 'notMine' } : { kind: 'user', user });
  },
};

/** Starts an empty server with only the controllers that kube-apiserver itself runs. */
export async function startKeelson(
  features: FeatureSettings = {},
  { hasFlowControl = false }: ServerOptions = {},
): Promise<Server> {
  const clock = new RealClock();
  const signingKey = createSigningKey();
  const tokens = new ServiceAccountTokens({ issuer: ISSUER, signingKey, acceptedKeys: [] });
  const server = createApiServer({
    ...features,
    kv: new ModelKv({ valueBytesMax: STORE_LIMITS.requestBytesMax }),
    clock,
    random: new SeededRandom('diff'),
    logger: nullLogger,
    readApiFile,
    withoutDefaultRequestLimits: true,
    controllers: ['api-services', 'definition-names', 'definition-removal', 'flow-control'],
    enablePriorityAndFairness: hasFlowControl,
    authenticators: ({ storageOf }) => [
      staticTokens,
      new ServiceAccountAuthenticator({ tokens, storageOf, clock }),
    ],
    authorizer: (parts) => unionAuthorizer(mastersAuthorizer, rbacAuthorizer(parts)),
    serviceAccountTokens: tokens,
    admissionPlugins: allPlugins,
    https: confinedHttpsClient(),
    frontProxy: await frontProxyPki(),
  });
  await server.start();
  return { send: (request) => send(server.handle, request), close: () => server.close() };
}

async function send(handle: ApiHandler, request: Request): Promise<Response> {
  const { path, query } = splitUrl(request.path);
  const bytes = request.bytes ?? Buffer.from(request.body);
  const connection = new AbortController();
  const { status, headers, body } = await handle({
    method: request.method,
    path,
    query: new URLSearchParams(query),
    headers: headersOf(request),
    certificate: undefined,
    remoteAddress: '127.0.0.1',
    readBody: (limit) =>
      bytes.length > limit
        ? Promise.reject(requestEntityTooLarge({ limit }))
        : Promise.resolve(bytes),
    signal: connection.signal,
  });
  const chunks = body instanceof Uint8Array ? [body] : body;
  const type = headers['content-type']?.toString();
  const deadline = setTimeout(() => connection.abort(), WATCH_MS_MAX);
  const content = await readContent(request.method === 'HEAD' ? [] : chunks, request, type);
  clearTimeout(deadline);
  connection.abort();
  return {
    code: status,
    warnings: [headers['warning'] ?? []].flat(),
    flowUids: flowUidsOf(headers),
    ...content,
  };
}
