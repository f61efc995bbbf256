/**
 * The JSON gateway: serves `POST /v3/kv/range` and the like with the same implementations as gRPC,
 * and GET pages for probes and operators.
 */
import {
  EMPTY_PAGE,
  NOT_FOUND,
  routeOf,
  type PageTarget,
  type WebPages,
} from '../../../base/pages/pages';
import { sendPage } from '../../../base/pages/send-page';
import { GatewayCall, respondError, type GatewayCallOptions } from './gateway-call';
import { RequestBody, type BodyLimits } from './request-body';
import { GrpcError, type Implementation, type WebExchange } from '../grpc';
import {
  Auth,
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  Watch,
  type Method,
  type MethodKind,
} from '../proto';
import { toGrpcError } from '../refusals';

type AnyMethod = Method<MethodKind, object, object>;

/** The gRPC method for each path, from the `http_path` options of the `.proto` files. */
const METHODS_BY_URL: ReadonlyMap<string, AnyMethod> = new Map(
  [Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch]
    .flatMap((service) => Object.values<AnyMethod>(service))
    .flatMap((method) => method.httpPaths.map((path) => [path, method] as const)),
);

/** The services, pages and limits of a {@link Gateway}. */
export interface GatewayOptions extends GatewayCallOptions, BodyLimits {
  readonly implementations: readonly Implementation[];
  readonly pages: WebPages;
}

const NO_V2 = "keelson does not serve etcd's v2 API, even with --enable-v2: use the v3 API";

/** Serves the requests that are not gRPC. */
export class Gateway {
  readonly #options: GatewayOptions;
  readonly #implementations: ReadonlyMap<string, Implementation>;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.#implementations = new Map(
      options.implementations.map((each) => [each.method.path, each]),
    );
  }

  serve(exchange: WebExchange): void {
    // If the client disconnects mid-request, the exchange's close event handles it.
    exchange.body.on('error', () => undefined);
    const route = routeOf(exchange.method, exchange.url, '/v3');
    // etcd keeps the prefix of its version 3.3 as an alias.
    const path = 'path' in route ? route.path.replace(/^\/v3beta\//, '/v3/') : '';
    const method = METHODS_BY_URL.get(path);
    const implementation = method && this.#implementations.get(method.path);
    if (implementation !== undefined && exchange.method === 'POST') {
      this.#call(exchange, implementation);
      return;
    }
    // Discard the body, so that the client is not blocked on sending it.
    exchange.body.resume();
    const isInvalid = 'status' in route && route.status === 400;
    if (exchange.method === 'OPTIONS' && !isInvalid) {
      // HAProxy's default check. A browser's preflight does not get this far.
      sendPage(exchange, EMPTY_PAGE);
    } else if ('status' in route) {
      sendPage(exchange, route);
    } else if (implementation !== undefined) {
      respondError(exchange, new GrpcError('unimplemented', 'Method Not Allowed'));
    } else if (/^\/v2(\/|$)/.test(path)) {
      respondError(exchange, new GrpcError('notFound', NO_V2));
    } else if (path.startsWith('/v3/')) {
      respondError(exchange, new GrpcError('notFound', 'Not Found'));
    } else {
      this.#showPage(exchange, route).catch((error: unknown) =>
        respondError(exchange, toGrpcError(error)),
      );
    }
  }

  async #showPage(exchange: WebExchange, { path, query }: PageTarget): Promise<void> {
    // etcd rejects HEAD, but probes that were written for keelson's client port may use it.
    const method = exchange.method === 'HEAD' ? 'GET' : exchange.method;
    const page = await this.#options.pages(path, new URLSearchParams(query), method);
    sendPage(exchange, page ?? NOT_FOUND);
  }

  #call(exchange: WebExchange, { method, open }: Implementation): void {
    const call = new GatewayCall(exchange, method, this.#options);
    const body = new RequestBody(exchange, this.#options, call.meter);
    const run = async (): Promise<void> => {
      const receiver = open(call);
      call.attach(receiver);
      const receive = async (request: object): Promise<void> => {
        if (await call.room()) await receiver.receive(request);
      };
      if (method.kind === 'duplex') await body.stream(method.request, receive);
      else await receive(await body.single(method.request));
      if (await call.room()) receiver.finished();
    };
    run().catch((error: unknown) => call.end(error));
  }
}
