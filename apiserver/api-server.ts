/**
 * One API server, assembled from injected parts. There is no socket here: `handle` is the whole API
 * as a function, which `http/server` exposes on a socket and which tests and controllers call
 * directly.
 *
 * All of an API server's state is rebuilt from the store (K25), so several can run side by side and
 * any may crash. `start` fills the caches and creates the bootstrap objects (K73).
 */
import { Scheduler } from '../base/async/scheduler';
import { MetricsRegistry } from '../base/metrics';
import type { Clock } from '../base/ports/clock';
import type { ApiServerOptions, ApiServerParts, Loop } from './api-server-options';
import { assembleHandler } from './api-server-handler';
import { Background } from './background';
import { bootstrap, resumeBootstrap } from './bootstrap';
import { whenSuperseded, type VersionSource } from './cluster-version';
import { Control, type ControlOptions } from './control';
import {
  CONTROLLER_NAMES,
  Controllers,
  ResourceTable,
  type ControllersOptions,
} from './controllers';
import { featureGatesOf, isLackedFeature } from './features';
import { apiMetrics, declareBuildInfo, OpenWatches } from './http';
import { DEFAULT_API_SERVER_LIMITS, type ApiServerLimits } from './limits';
import { Loopback } from './loopback';
import type { ApiHandler } from './machinery/api-handler';
import { MeteredKv } from './metered-kv';
import {
  builtinResources,
  homeOf,
  keptObjects as allKeptObjects,
  newUid,
  parseClusterIpRanges,
  type ClusterIpRanges,
  type KeptObject,
  type ResourceDefinition,
} from './registry';
import { loadBuiltinTypes, type BuiltinTypes } from './schema';
import { Storages } from './served-resources';
import { Shutdown } from './shutdown';
import { groupResourceName } from './machinery/object';
import { resourceLabels, storageMetrics } from './storage';
import { checkDecodable } from './undecodable';
import { parseServiceAddresses, ServiceResolver, WebhookClient } from './webhook';

export type { ApiServerOptions, ApiServerParts } from './api-server-options';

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
   * Fills the caches, creates the bootstrap objects and starts the controllers; resolves when
   * ready. The address, if given, becomes the endpoint of the `default/kubernetes` Service.
   */
  start(address?: ServerAddress): Promise<void>;
  isReady(): boolean;
  /**
   * Resolves when the controllers have nothing left to do but wait for timers, or when the signal
   * aborts. It covers all earlier writes only if the store is in memory.
   */
  idle(signal?: AbortSignal): Promise<void>;
  /** Publishes these CAs, and the front proxy's current one, in the cluster's ConfigMaps. */
  replaceAuthorities(authorities: NonNullable<ApiServerOptions['authorities']>): void;
  /** Resolves after `close`. Rejects if an essential loop fails; the process should then exit. */
  run(): Promise<void>;
  /** Rejects new requests, ends watches, waits for requests in flight, stops the caches (K41). */
  close(): Promise<void>;
}

/** A loop that runs beside the server, and what the start waits for. */
interface Beside {
  readonly loop: Loop;
  readonly whenLoaded: Promise<void>;
}

/** How much of its own work an in-memory server does ahead of a request: some seconds of it. */
const OWN_STEPS_MAX = 10_000;
/** A simulated rollout is large, and clients expect to follow it. */
const OWN_STEPS_MAX_WITH_WORKLOADS = 1_000;

/** Assembles a server; nothing runs before `start`. */
export function createApiServer(given: ApiServerOptions): ApiServer {
  const options = { ...given, clock: requestClock(given) };
  const limits = { ...DEFAULT_API_SERVER_LIMITS, ...options.limits };
  const clusterIpRanges = parseClusterIpRanges(options.serviceClusterIpRange);
  const state = { isStarted: false, isSuperseded: false };
  const types = loadTypes(options, () => state.isSuperseded);
  const definitions = builtinResources(types);
  const metrics = new MetricsRegistry();
  declareBuildInfo(metrics, types.gates);
  const { clock, keyPrefix = '/registry' } = options;
  const kv = new MeteredKv(options.kv, { clock, metrics, keyPrefix, definitions });
  const scheduler = new Scheduler(options.sliceClock ?? clock);
  const storages = openStorages(options, { kv, keyPrefix, definitions, metrics, types, scheduler });
  const loops: Beside[] = [];
  const parts = createParts(options, { metrics, storages, loops, types, scheduler });
  const shutdown = new Shutdown(options.clock, limits);
  const watches = new OpenWatches();
  const loopback = new Loopback();
  const resources = new ResourceTable(definitions);
  const served = { definitions, limits, storages, resources, loopback };
  const forControl = { ...parts, ...served, kv, keyPrefix, encryption: options.encryption };
  const idle = (signal?: AbortSignal): Promise<void> => controllers.idle(signal);
  const control = new Control({ ...forControl, clock: given.clock }, controlOptions(options, idle));
  const handle = assembleHandler(options, {
    ...served,
    types,
    parts,
    shutdown,
    watches,
    control,
    clusterIpRanges,
    requestMetrics: apiMetrics(metrics),
    storeSilentMs: () => kv.silentMs,
    isStarted: () => state.isStarted,
  });
  loopback.connect(handle);
  const running = new AbortController();
  const background = new Background();
  const keptWith = (authorities = options.authorities ?? {}): readonly KeptObject[] =>
    keptObjectsOf({ ...options, authorities }, clusterIpRanges, definitions);
  const keptObjects = keptWith();
  const toCreate = { ...options, ...forControl, steps: given.bootstrap, keptObjects };
  const forControllers = { client: loopback, keptObjects, resources, types, scheduler };
  const controllers = createControllers(given, storages, forControllers);
  return {
    handle: forClients(handle, scheduler, options),
    metrics,
    limits,
    isReady: () => state.isStarted && !shutdown.hasBegun && areReady(storages),
    idle,
    replaceAuthorities: (authorities) => controllers.replaceKeptObjects(keptWith(authorities)),
    run: () => background.run(),
    start: async (address) => {
      background.add(storages.run(running.signal));
      await whenUsable(storages, options);
      await startLoops(loops, { scheduler, background }, running.signal);
      const isComplete = await bootstrap(toCreate, running.signal);
      if (!isComplete) background.add(resumeBootstrap(toCreate, running.signal));
      background.add(controllers.run(address));
      background.add(followVersion(forControl, { state, controllers, types }, running.signal));
      state.isStarted = true;
    },
    close: async () => {
      control.close();
      await Promise.all([controllers.stop(), shutdown.run(watches, parts.webhooks)]);
      running.abort();
      await background.close();
    },
  };
}

/**
 * With a store in memory, a test may rely on the effects of its previous request: a new CRD is
 * established, a new namespace has its objects, and a deleted owner's dependents are gone.
 */
function forClients(
  handle: ApiHandler,
  scheduler: Scheduler,
  { isStoreInMemory, workloads }: ApiServerOptions,
): ApiHandler {
  if (isStoreInMemory !== true) return handle;
  const stepsMax = workloads === undefined ? OWN_STEPS_MAX : OWN_STEPS_MAX_WITH_WORKLOADS;
  return (request) =>
    scheduler.afterOwnWork(stepsMax)?.then(() => handle(request)) ?? handle(request);
}

/** Leaves the controllers to the servers of a later version, once the cluster has moved to it. */
async function followVersion(
  source: VersionSource & Pick<ApiServerParts, 'logger'>,
  {
    state,
    controllers,
    types,
  }: { state: { isSuperseded: boolean }; controllers: Controllers; types: BuiltinTypes },
  signal: AbortSignal,
): Promise<void> {
  const version = await whenSuperseded(source, types.gates.kubernetesVersion, signal);
  if (version === undefined) return;
  state.isSuperseded = true;
  source.logger.warn(
    `the cluster has moved to Kubernetes ${version}: this server runs no controllers until it restarts with that version`,
  );
  await controllers.stop();
}

/** Starts the loops one per scheduler turn, because each begins by reading its objects. */
async function startLoops(
  loops: readonly Beside[],
  { scheduler, background }: { scheduler: Scheduler; background: Background },
  signal: AbortSignal,
): Promise<void> {
  for (const { loop } of loops) {
    await scheduler.background('start').turn();
    background.add(loop(signal));
  }
  await Promise.all(loops.map(({ whenLoaded }) => whenLoaded));
}

async function whenUsable(storages: Storages, options: ApiServerOptions): Promise<void> {
  await storages.whenReady();
  checkDecodable(storages, options);
}

function areReady(storages: Storages): boolean {
  return storages.all().every((each) => each.isReady());
}

function controlOptions(
  { control = {}, workloads }: ApiServerOptions,
  idle: ApiServer['idle'],
): ControlOptions {
  if (!workloads) return control;
  const judged = { ...control, workloads: { judge: workloads.findings, idle } };
  if (control.faults !== true) return judged;
  return {
    ...judged,
    routes: (parts) => [...(control.routes?.(parts) ?? []), ...workloads.routes(parts.loopback)],
  };
}

/** Requests stamp objects with the cluster's time, but wait and time out in real time. */
function requestClock({ clock, clusterClock }: ApiServerOptions): Clock {
  if (clusterClock === undefined) return clock;
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clusterClock.wallMs(),
    after: (ms, run) => clock.after(ms, run),
  };
}

function createParts(
  { clock, random, logger, https, serviceAddress, workloads }: ApiServerOptions,
  server: {
    readonly metrics: MetricsRegistry;
    readonly storages: Storages;
    readonly loops: Beside[];
    readonly types: BuiltinTypes;
    readonly scheduler: Scheduler;
  },
): ApiServerParts {
  const storageOf: ApiServerParts['storageOf'] = (resource) => server.storages.of(resource);
  const addresses = parseServiceAddresses(serviceAddress);
  const processPods = processPodsOf(workloads);
  const services = new ServiceResolver({
    addresses,
    storageOf,
    random: random.fork('services'),
    hasWorkloads: Boolean(workloads),
    podCidrs: workloads?.podCidrs,
    pods: processPods,
  });
  return {
    clock,
    random,
    logger,
    metrics: server.metrics,
    scheduler: server.scheduler,
    gates: server.types.gates,
    storageOf,
    runBeside: (loop, whenLoaded = Promise.resolve()) => server.loops.push({ loop, whenLoaded }),
    services,
    processPods,
    webhooks: new WebhookClient({ https, services, clock }),
  };
}

function processPodsOf(workloads: ApiServerOptions['workloads']): ApiServerParts['processPods'] {
  const network = workloads?.network;
  if (network === undefined) return undefined;
  return {
    runsImage: (image) => workloads?.runsImage?.(image) === true,
    hasProcess: (podIp) => network.hasProcess(podIp),
    connect: (podIp, port) => network.connect(podIp, port),
  };
}

function createControllers(
  options: ApiServerOptions,
  storages: Storages,
  server: Pick<ControllersOptions, 'client' | 'keptObjects' | 'resources' | 'types' | 'scheduler'>,
): Controllers {
  const hasFaults = options.control?.faults === true;
  const { kubernetesVersion, gates } = server.types;
  return new Controllers({
    ...server,
    simulated: options.workloads?.controllers({ hasFaults, kubernetesVersion, gates }),
    clock: options.clusterClock ?? options.clock,
    realClock: options.clock,
    random: options.random.fork('reconciles'),
    logger: options.logger,
    names: (options.controllers ?? CONTROLLER_NAMES).filter(
      (name) => name !== 'flow-control' || options.enablePriorityAndFairness !== false,
    ),
    leadership: options.leadership,
    whenPopulated: options.whenPopulated,
    cacheOf: (resource) => storages.cacheOf(resource),
    name: options.name ?? 'apiserver',
    uid: newUid(options.random.fork('controllers')),
  });
}

function keptObjectsOf(
  { authorities = {}, frontProxy, emptyNamespaces }: ApiServerOptions,
  ranges: ClusterIpRanges,
  definitions: readonly ResourceDefinition[],
): readonly KeptObject[] {
  const all = allKeptObjects(authorities, ranges, frontProxy?.requestHeader).filter((kept) =>
    definitions.some(({ resource }) => resource === kept.resource),
  );
  if (emptyNamespaces !== true) return all;
  return all.filter((kept) => homeOf(kept) !== undefined);
}

function openStorages(
  options: ApiServerOptions,
  facts: {
    readonly kv: MeteredKv;
    readonly keyPrefix: string;
    readonly definitions: readonly ResourceDefinition[];
    readonly metrics: MetricsRegistry;
    readonly types: BuiltinTypes;
    readonly scheduler: Scheduler;
  },
): Storages {
  const { clock, logger } = options;
  const { kv, keyPrefix, types } = facts;
  // An older version has the stored form's storage, also for the resources that it does not serve.
  const stored = types.stored === undefined ? facts.definitions : builtinResources(types.stored);
  const forStorage = storageMetrics(facts.metrics);
  const storages = new Storages(stored, {
    kv,
    clock,
    logger,
    keyPrefix,
    scheduler: facts.scheduler,
    cacheLimits: options.cacheLimits ?? {},
    withoutCache: options.withoutCache ?? false,
    withoutCustomResourceHistory: options.withoutCustomResourceHistory ?? false,
    encryption: options.encryption,
    metrics: forStorage,
  });
  // The metric's name before Kubernetes 1.34, which dashboards still query (K65).
  facts.metrics
    .gauge({
      name: 'apiserver_storage_objects',
      help: 'Objects in the watch cache (old name of apiserver_resource_objects).',
      labelNames: ['resource'],
    })
    .onExpose((gauge) => {
      for (const { resource } of storages.readyCaches()) {
        const count = forStorage.objects.value(resourceLabels(resource));
        gauge.set([groupResourceName(resource)], count);
      }
    });
  return storages;
}

function loadTypes(options: ApiServerOptions, isSuperseded: () => boolean): BuiltinTypes {
  for (const [name, value] of Object.entries(options.featureGates ?? {})) {
    if (isLackedFeature(name, value)) options.logger.warn(`feature gate ${name} has no effect`);
  }
  return loadBuiltinTypes({
    resources: readJson(options, 'resources.json'),
    schemas: () => readJson(options, 'schemas.json'),
    messages: () => readJson(options, 'proto.json'),
    gates: { ...featureGatesOf(options), isSuperseded },
  });
}

function readJson(options: ApiServerOptions, name: string): unknown {
  return JSON.parse(options.readApiFile(name)) as unknown;
}
