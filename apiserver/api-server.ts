/**
 * One API server, assembled from injected parts: the only file that knows all of them. There is
 * no socket here: `handle` is the whole API as a function, which `http/server.ts` puts on a
 * socket and which tests and controllers call directly.
 *
 * Everything an API server keeps is rebuilt from the store (K25), so several run side by side and
 * any may die. `start` fills the caches and creates the bootstrap objects (K73).
 */
import type { Clock } from '../base/ports/clock';
import type { Logger } from '../base/ports/logger';
import { MetricsRegistry } from '../base/metrics';
import type { Random } from '../base/ports/random';
import type { Kv } from '../store/index';
import { AdmissionChain, type AdmissionParts, type AdmissionPlugin } from './admission';
import {
  builtinReviews,
  type Authenticator,
  type Authorizer,
  type ServiceAccountTokens,
} from './auth';
import { Background } from './background';
import { bootstrap } from './bootstrap';
import { ComponentStatuses } from './component-statuses';
import { CONTROLLER_NAMES, Controllers, ResourceTable, type ControllerName } from './controllers';
import { healthChecks, storeProblem } from './health-checks';
import {
  apiMetrics,
  DiscoveryEndpoint,
  discoveryEndpoint,
  healthEndpoint,
  metricsEndpoint,
  OpenapiEndpoint,
  openapiEndpoint,
  openapiV2Endpoint,
  openidEndpoint,
  OpenWatches,
  pipeline,
  rootEndpoint,
  Router,
  versionEndpoint,
  type ApiMetrics,
  type AuditLog,
} from './http';
import { customResourcesOf } from './crd/serving';
import { DEFAULT_API_SERVER_LIMITS, type ApiServerLimits } from './limits';
import { Loopback } from './loopback';
import type { ApiHandler, ApiRequest } from './machinery/api-handler';
import type { GroupResource } from './machinery/object';
import { MeteredKv } from './metered-kv';
import { parameterReader } from './policy-parameters';
import {
  builtinResources,
  keptObjects,
  newUid,
  parseClusterIpRanges,
  type Authorities,
  type ClusterIpRanges,
  type ResourceDefinition,
} from './registry';
import { loadBuiltinTypes, type BuiltinTypes } from './schema';
import { mergeTypesOf, routedResources, Storages } from './served-resources';
import { Shutdown } from './shutdown';
import { storageMetrics, type Encryption, type Storage, type StorageMetrics } from './storage';

/** What injected parts (RBAC, admission plugins) may use of the server they become part of. */
export interface ApiServerParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  /** The objects of a built-in resource, through the watch cache; fails for an unknown one. */
  readonly storageOf: (resource: GroupResource) => Storage;
  /** Runs a loop from when the storages are ready until the server closes. */
  readonly runBeside: (loop: Loop) => void;
}

/** Work that goes on until the signal aborts; its failure ends the server. */
type Loop = (signal: AbortSignal) => Promise<void>;

/** Everything an API server is made of. */
export interface ApiServerOptions {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Reads a generated file of `dist/api/` by name: `resources.json`, `schemas.json`. */
  readonly readApiFile: (name: string) => string;
  /** Tried in order; the first that knows the credential decides (K67). */
  readonly authenticators: (parts: ApiServerParts) => readonly Authenticator[];
  /** Whether a request without a credential is `system:anonymous` (default) or 401. */
  readonly allowAnonymous?: boolean;
  readonly authorizer: (parts: ApiServerParts) => Authorizer;
  /** Signs the tokens that service accounts ask for (K68). */
  readonly serviceAccountTokens: ServiceAccountTokens;
  /** In admission's order (K74). */
  readonly admissionPlugins: (parts: AdmissionParts) => readonly AdmissionPlugin[];
  readonly limits?: Partial<ApiServerLimits>;
  /** Key prefix of all objects (K76); `/registry` by default. */
  readonly keyPrefix?: string;
  /** Names this server among those that share the store; `apiserver` by default. */
  readonly name?: string;
  /** What the cluster is told about certificates; by default nothing. */
  readonly authorities?: Authorities;
  /** Which controllers this server runs when it is elected for them; all by default (K87). */
  readonly controllers?: readonly ControllerName[];
  /** The CIDR of Services, or two with a comma for dual stack; `10.96.0.0/12` by default. */
  readonly serviceClusterIpRange?: string | undefined;
  /** Serve reads without a watch cache, straight from the store; false by default. */
  readonly withoutCache?: boolean;
  /** Encrypts what it names before it is stored (K78). */
  readonly encryption?: Encryption;
  /** Where requests are written down, and which. */
  readonly auditLog?: AuditLog;
}

/** Where clients reach a server. */
export interface ServerAddress {
  readonly host: string;
  readonly port: number;
}

/** A running API server. */
export interface ApiServer {
  readonly handle: ApiHandler;
  readonly metrics: MetricsRegistry;
  readonly limits: ApiServerLimits;
  /**
   * Fills the caches, creates what must exist, starts the controllers; resolves when ready. The
   * address is where clients reach this server, if they do: `default/kubernetes` leads there.
   */
  start(address?: ServerAddress): Promise<void>;
  isReady(): boolean;
  /** Resolves after `close`; rejects if a part that must run always has failed: end the process. */
  run(): Promise<void>;
  /** Refuses new requests, ends watches, waits for requests in flight, stops the caches (K41). */
  close(): Promise<void>;
}

/** Assembles a server; nothing runs before `start`. */
export function createApiServer(options: ApiServerOptions): ApiServer {
  const limits = { ...DEFAULT_API_SERVER_LIMITS, ...options.limits };
  const clusterIpRanges = parseClusterIpRanges(options.serviceClusterIpRange);
  const types = loadTypes(options);
  const definitions = builtinResources(types);
  const metrics = new MetricsRegistry();
  const forStorage = storageMetrics(metrics);
  const { clock, keyPrefix = '/registry' } = options;
  const kv = new MeteredKv(options.kv, { clock, metrics, keyPrefix });
  const storages = openStorages(options, { kv, keyPrefix, definitions, metrics, forStorage });
  const loops: Loop[] = [];
  const parts: ApiServerParts = {
    clock: options.clock,
    random: options.random,
    logger: options.logger,
    metrics,
    storageOf: (resource) => storages.of(resource),
    runBeside: (loop) => loops.push(loop),
  };
  const shutdown = new Shutdown(options.clock, limits);
  const watches = new OpenWatches();
  const loopback = new Loopback();
  const resources = new ResourceTable(definitions);
  const state = { isStarted: false };
  const isReady = (): boolean =>
    state.isStarted && !shutdown.hasBegun && storages.all().every((each) => each.isReady());
  const handle = assemble(options, {
    ...{ definitions, resources, types, limits, parts, storages, shutdown, watches, loopback },
    clusterIpRanges,
    requestMetrics: apiMetrics(metrics),
    storeSilentMs: () => kv.silentMs,
    isStarted: () => state.isStarted,
  });
  loopback.connect(handle);
  const running = new AbortController();
  const background = new Background();
  const kept = keptObjects(options.authorities ?? {}, clusterIpRanges[0]);
  const controllers = new Controllers({
    ...{ client: loopback, clock: options.clock, logger: options.logger, keptObjects: kept },
    resources,
    names: options.controllers ?? CONTROLLER_NAMES,
    name: options.name ?? 'apiserver',
    uid: newUid(options.random.fork('controllers')),
  });
  return {
    handle,
    metrics,
    limits,
    isReady,
    run: () => background.run(),
    start: async (address) => {
      background.add(storages.run(running.signal));
      await storages.whenReady();
      for (const loop of loops) background.add(loop(running.signal));
      const { logger } = options;
      const toCreate = { loopback, keptObjects: kept, definitions, clock, logger };
      await bootstrap(toCreate, running.signal);
      background.add(controllers.run(address));
      state.isStarted = true;
    },
    close: async () => {
      await Promise.all([controllers.stop(), shutdown.run(watches)]);
      running.abort();
      await background.close();
    },
  };
}

/** What the handler is put together from, beyond the options. */
interface Assembly {
  readonly definitions: readonly ResourceDefinition[];
  /** All that is served, for the controllers. */
  readonly resources: ResourceTable;
  readonly types: BuiltinTypes;
  readonly limits: ApiServerLimits;
  readonly parts: ApiServerParts;
  readonly storages: Storages;
  readonly shutdown: Shutdown;
  readonly watches: OpenWatches;
  readonly loopback: Loopback;
  readonly clusterIpRanges: ClusterIpRanges;
  readonly requestMetrics: ApiMetrics;
  readonly storeSilentMs: () => number;
  readonly isStarted: () => boolean;
}

function assemble(options: ApiServerOptions, assembly: Assembly): ApiHandler {
  const { definitions, types, limits, parts, storages, shutdown, requestMetrics } = assembly;
  const { clock, random, logger, kv } = options;
  const authorizer = options.authorizer(parts);
  const readParameters = parameterReader(assembly.loopback, assembly.resources);
  const plugins = options.admissionPlugins({
    ...parts,
    authorizer,
    readParameters,
    resourceOfKind: (apiVersion, kind) => assembly.resources.ofKind(apiVersion, kind),
  });
  const admission = new AdmissionChain(plugins, parts);
  const forStores = { admission, clock, random, limits, typeOf: mergeTypesOf(types) };
  const computed = [new ComponentStatuses(() => storeProblem({ kv, clock }))];
  const resources = routedResources(definitions, storages, {
    ...forStores,
    computed,
    clusterIpRanges: assembly.clusterIpRanges,
  });
  const discovery = new DiscoveryEndpoint(definitions);
  const openapi = new OpenapiEndpoint(types.openapi, options.readApiFile);
  const custom = customResourcesOf({
    ...{ definitions, storages, types, clock, logger, discovery, openapi, forStores },
    readApiFile: options.readApiFile,
    resources: assembly.resources,
    metrics: parts.metrics,
  });
  parts.runBeside((signal) => custom.run(signal));
  const tokens = options.serviceAccountTokens;
  const authenticators = [assembly.loopback, ...options.authenticators(parts)];
  const handlerParts = {
    ...{ clock, random, logger, limits, types, admission },
    metrics: requestMetrics,
    watches: assembly.watches,
    isOwn: (request: ApiRequest) => assembly.loopback.isOwn(request),
    reviews: builtinReviews({
      ...{ authenticators, authorizer, tokens, clock },
      storageOf: parts.storageOf,
      newId: () => newUid(random),
    }),
  };
  const router = new Router(handlerParts, { builtin: resources, custom }, [
    healthEndpoint(healthChecks({ ...assembly, kv, clock })),
    metricsEndpoint(requestMetrics.registry),
    versionEndpoint(types.kubernetesVersion),
    discoveryEndpoint(discovery),
    openapiEndpoint(openapi),
    openapiV2Endpoint({
      ...{ clock, readApiFile: options.readApiFile },
      customDocuments: () => openapi.custom,
    }),
    openidEndpoint(tokens),
    rootEndpoint(() => ROOT_PATHS),
  ]);
  const run = pipeline(
    {
      ...{ clock, random, logger, limits, authenticators, authorizer },
      metrics: requestMetrics,
      types: assembly.types,
      allowAnonymous: options.allowAnonymous ?? true,
      storeSilentMs: assembly.storeSilentMs,
      auditLog: options.auditLog,
      // The controllers hand over while the others are turned away already.
      isShuttingDown: (request) => shutdown.hasBegun && !assembly.loopback.isOwn(request),
      isKnown: (info) => router.isKnown(info),
    },
    router.handle,
  );
  return (request) => shutdown.during(() => run(request));
}

const ROOT_PATHS = [
  ...['/.well-known/openid-configuration', '/api', '/api/v1', '/apis', '/healthz', '/livez'],
  ...['/metrics', '/openapi/v2', '/openapi/v3', '/openid/v1/jwks', '/readyz', '/version'],
];

function openStorages(
  options: ApiServerOptions,
  facts: {
    readonly kv: MeteredKv;
    readonly keyPrefix: string;
    readonly definitions: readonly ResourceDefinition[];
    readonly metrics: MetricsRegistry;
    readonly forStorage: StorageMetrics;
  },
): Storages {
  const { clock, logger } = options;
  const { kv, keyPrefix } = facts;
  const storages = new Storages(facts.definitions, {
    ...{ kv, clock, logger, keyPrefix },
    withoutCache: options.withoutCache ?? false,
    encryption: options.encryption,
    metrics: facts.forStorage,
  });
  // K65: the name before Kubernetes 1.34, which dashboards still ask for.
  facts.metrics
    .gauge({
      name: 'apiserver_storage_objects',
      help: 'Objects in the watch cache (old name of apiserver_resource_objects).',
      labelNames: ['resource'],
    })
    .onExpose((gauge) => {
      for (const { resource } of storages.all()) {
        const { group, resource: name } = resource;
        gauge.set([name], facts.forStorage.objects.value([group, name]));
      }
    });
  return storages;
}

function loadTypes(options: ApiServerOptions): BuiltinTypes {
  return loadBuiltinTypes({
    resources: readJson(options, 'resources.json'),
    schemas: () => readJson(options, 'schemas.json'),
    messages: () => readJson(options, 'proto.json'),
  });
}

function readJson(options: ApiServerOptions, name: string): unknown {
  return JSON.parse(options.readApiFile(name)) as unknown;
}
