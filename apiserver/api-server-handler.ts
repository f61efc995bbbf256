/** Wires admission, resources, endpoints and filters into the request handler. */
import { assembleAdmission } from './api-server-admission';
import { Aggregator, podProxy } from './aggregation';
import { builtinReviews } from './auth';
import type { ApiServerOptions, ApiServerParts } from './api-server-options';
import { ComponentStatuses } from './component-statuses';
import type { Control } from './control';
import type { ResourceTable } from './controllers';
import { supersededWarning, type FeatureGate } from './features';
import { healthChecks, storeProblem } from './health-checks';
import {
  DiscoveryEndpoint,
  discoveryEndpoint,
  flagzEndpoint,
  healthEndpoint,
  metricsEndpoint,
  OpenapiEndpoint,
  openapiEndpoint,
  openapiV2Endpoint,
  openidEndpoint,
  type OpenWatches,
  pipeline,
  rootEndpoint,
  Router,
  statuszEndpoint,
  versionEndpoint,
  type ApiMetrics,
  type HandlerParts,
  type NonResourceEndpoint,
  type PipelineParts,
} from './http';
import { customResourcesOf } from './crd/serving';
import type { ApiServerLimits } from './limits';
import type { Loopback } from './loopback';
import type { ApiHandler, ApiRequest } from './machinery/api-handler';
import {
  newUid,
  parseNodePortRange,
  type ClusterIpRanges,
  type ResourceDefinition,
} from './registry';
import { openapiFilesOf, type BuiltinTypes } from './schema';
import { routedResources, storeOptions, type Storages } from './served-resources';
import type { Shutdown } from './shutdown';

/** The handler's dependencies, in addition to the options. */
export interface Assembly {
  readonly definitions: readonly ResourceDefinition[];
  /** All served resources, for the controllers. */
  readonly resources: ResourceTable;
  readonly types: BuiltinTypes;
  readonly limits: ApiServerLimits;
  readonly parts: ApiServerParts;
  readonly storages: Storages;
  readonly shutdown: Shutdown;
  readonly watches: OpenWatches;
  readonly loopback: Loopback;
  readonly control: Control;
  readonly clusterIpRanges: ClusterIpRanges;
  readonly requestMetrics: ApiMetrics;
  readonly storeSilentMs: () => number;
  readonly isStarted: () => boolean;
}

/** Builds the function that serves every API request. */
export function assembleHandler(options: ApiServerOptions, assembly: Assembly): ApiHandler {
  const { definitions, types, limits, parts, storages, requestMetrics } = assembly;
  const { clock, random, logger, kv, serviceAccountTokens: tokens } = options;
  const authorizer = options.authorizer(parts);
  const { admission, enforcingConfigurations } = assembleAdmission(options, assembly, authorizer);
  const forStores = storeOptions({ admission, clock, random, limits, types });
  const computed = [new ComponentStatuses(() => storeProblem({ kv, clock }))];
  const resources = routedResources(definitions, storages, {
    ...forStores,
    computed,
    clusterIpRanges: assembly.clusterIpRanges,
    nodePortRange: parseNodePortRange(options.serviceNodePortRange),
    logger,
    scheduler: parts.scheduler,
    runBeside: parts.runBeside,
  });
  const discovery = new DiscoveryEndpoint(definitions, types.gates);
  const readApiFile = openapiFilesOf(types, options.readApiFile);
  const openapi = new OpenapiEndpoint(types.openapi, readApiFile);
  const custom = customResourcesOf({
    ...parts,
    definitions,
    storages,
    types,
    discovery,
    openapi,
    forStores,
    readApiFile,
    resources: assembly.resources,
  });
  parts.runBeside((signal) => custom.run(signal), custom.whenLoaded);
  const authenticators = [assembly.loopback, ...options.authenticators(parts)];
  const handlerParts = {
    clock,
    random,
    logger,
    limits,
    types,
    admission,
    metrics: requestMetrics,
    watches: assembly.watches,
    isOwn: (request: ApiRequest) => assembly.loopback.isOwn(request),
    podLogs: options.workloads?.podLogs(assembly.loopback, clock),
    podAccess: options.workloads?.access,
    podProxy: podProxyOf(options, parts),
    reviews: builtinReviews({
      authenticators,
      authorizer,
      tokens,
      clock,
      storageOf: parts.storageOf,
      newId: () => newUid(random),
    }),
  };
  const endpoints = nonResourceEndpoints(options, assembly, { discovery, openapi });
  const router = new Router(handlerParts, { builtin: resources, custom }, [
    assembly.control.endpoint(authorizer),
    ...endpoints,
  ]);
  const isKnown = router.isKnown.bind(router);
  return pipeline(
    pipelineParts(options, assembly, { authenticators, authorizer, isKnown }),
    aggregator(options, assembly, { discovery, openapi }).before(
      enforcingConfigurations(router.handle),
    ),
  );
}

function podProxyOf(
  { https }: ApiServerOptions,
  { processPods: pods, storageOf, random }: ApiServerParts,
): HandlerParts['podProxy'] {
  return pods && podProxy({ https, pods, storageOf, random: random.fork('proxy') });
}

function pipelineParts(
  options: ApiServerOptions,
  assembly: Assembly,
  built: Pick<PipelineParts, 'authenticators' | 'authorizer' | 'isKnown'>,
): PipelineParts {
  const { clock, random, logger } = options;
  const { limits, parts, shutdown, requestMetrics } = assembly;
  const { authenticators, authorizer, isKnown } = built;
  return {
    clock,
    random,
    logger,
    limits,
    authenticators,
    authorizer: assembly.control.observed(authorizer, 'request'),
    scheduler: parts.scheduler,
    slowCalls: parts.webhooks.slowCalls,
    gates: parts.gates,
    storageOf: parts.storageOf,
    runBeside: parts.runBeside,
    hasPriorityAndFairness: options.enablePriorityAndFairness ?? true,
    withoutDefaultLimits: options.withoutDefaultRequestLimits === true,
    givenLimits: options.limits ?? {},
    interceptor: assembly.control,
    metrics: requestMetrics,
    types: assembly.types,
    allowAnonymous: options.allowAnonymous ?? true,
    storeSilentMs: assembly.storeSilentMs,
    auditLog: options.auditLog,
    shutdown,
    // The controllers' own requests still pass during shutdown, so that they can hand over.
    isShuttingDown: (request) => shutdown.hasBegun && !assembly.loopback.isOwn(request),
    isKnown,
  };
}

function aggregator(
  { https, frontProxy }: ApiServerOptions,
  assembly: Assembly,
  documents: { discovery: DiscoveryEndpoint; openapi: OpenapiEndpoint },
): Aggregator {
  const created = new Aggregator({
    ...assembly,
    ...assembly.parts,
    ...documents,
    https,
    frontProxy,
  });
  assembly.parts.runBeside((signal) => created.run(signal));
  return created;
}

function nonResourceEndpoints(
  options: ApiServerOptions,
  assembly: Assembly,
  { discovery, openapi }: { discovery: DiscoveryEndpoint; openapi: OpenapiEndpoint },
): readonly NonResourceEndpoint[] {
  const { kv, clock, undecodable, encryption, auditLog, serviceAccountTokens: tokens } = options;
  const { types, requestMetrics } = assembly;
  const { gates, kubernetesVersion } = types;
  const paths = ROOT_PATHS.filter((path) => !PAGE_GATES[path] || gates.isEnabled(PAGE_GATES[path]));
  const versionWarning = (): string | undefined => supersededWarning(gates);
  return [
    healthEndpoint(
      healthChecks({ ...assembly, kv, clock, undecodable, encryption, auditLog, versionWarning }),
    ),
    metricsEndpoint(requestMetrics.registry),
    versionEndpoint(gates),
    ...(paths.includes('/statusz') ? [statuszEndpoint({ clock, kubernetesVersion, paths })] : []),
    ...(paths.includes('/flagz') ? [flagzEndpoint(options.flags ?? {})] : []),
    discoveryEndpoint(discovery),
    openapiEndpoint(openapi),
    openapiV2Endpoint({
      readApiFile: openapiFilesOf(types, options.readApiFile),
      customDocuments: () => openapi.custom,
    }),
    openidEndpoint(tokens),
    rootEndpoint(() => paths),
  ];
}

const PAGE_GATES: Readonly<Record<string, FeatureGate>> = {
  '/flagz': 'ComponentFlagz',
  '/statusz': 'ComponentStatusz',
};

const ROOT_PATHS = [
  '/.well-known/openid-configuration',
  '/api',
  '/api/v1',
  '/apis',
  '/flagz',
  '/healthz',
  '/livez',
  '/metrics',
  '/openapi/v2',
  '/openapi/v3',
  '/openid/v1/jwks',
  '/readyz',
  '/statusz',
  '/version',
];
