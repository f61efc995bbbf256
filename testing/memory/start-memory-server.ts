/**
 * The production API server and MVCC store in this thread, on the memory engine: no Raft, no disk
 * and no native module. The test kit, `keelson up --memory` and the envtest stand-in run it.
 */
import type { ApiServer } from '../../apiserver/api-server';
import type { ServiceAccountTokensOptions } from '../../apiserver/auth';
import type { BootstrapStep } from '../../apiserver/bootstrap';
import type { ControlParts, ControlRoute } from '../../apiserver/control';
import type { ApiServerLimits } from '../../apiserver/limits';
import { parseClusterIpRanges } from '../../apiserver/registry';
import type { ProcessControl } from '../../apiserver/workloads';
import { defaultsOf } from '../../base/arguments/settings';
import { assert } from '../../base/assert';
import { CommandError } from '../../base/failure';
import { isLoopback, parseAddress, type HostPort } from '../../base/node';
import { API_NODE_PORT, GATEWAY_IP, type PodRuntime } from '../../workloads';
import { nodeIp } from '../../workloads/kubelet/addresses';
import { controlPlaneNames } from '../../workloads/node-options';
import { checkApiFeatures, checkVersion } from '../../runtime/apiserver/check-options';
import { controllersOf } from '../../runtime/apiserver/selected-controllers';
import {
  serveApi,
  type ApiBackend,
  type ServeApiOptions,
  type ServingCertificates,
} from '../../runtime/apiserver/serve-api';
import { installManifests } from '../manifests/install-manifests';
import type { Manifest } from '../manifests/manifest';
import {
  startService,
  type Defer,
  type RunningService,
  type ServiceContext,
} from '../../runtime/service';
import { API_SETTINGS } from '../../setup/settings/settings';
import { loadBootstrapImage } from './bootstrap-image';
import { ClusterClock } from './clock/cluster-clock';
import { clockRoutes } from './clock/routes';
import {
  createFrontProxyPki,
  createMemoryPki,
  issueServingCertificate,
  type MemoryPki,
} from '../../setup/pki/memory-credentials';
import { MemoryStore } from '../../runtime/library/api/memory-store';
import { serviceAccountTokens } from '../../runtime/library/api/service-account-tokens';
import { Operations } from './operations';
import { resetRoutes } from './reset/routes';
import { Snapshots } from './reset/snapshots';
import { WriteFence } from './reset/write-fence';
import { SoleLeader } from './sole-leader';

/** Options of {@link startMemoryServer}. By default it listens on a free loopback port. */
export interface MemoryServerOptions extends Partial<ServeApiOptions> {
  /** The caller's certificates. Without these or `pki`, the server generates its own. */
  readonly serving?: ServingCertificates;
  readonly pki?: MemoryPki;
  /** The issuer and keys of service account tokens. A missing signing key is generated. */
  readonly serviceAccounts?: Partial<ServiceAccountTokensOptions>;
  readonly limits?: Partial<ApiServerLimits>;
  /** Installed before the start resolves, so a reset keeps them. */
  readonly manifests?: readonly Manifest[];
  /** Opens what runs mapped images, for the server and for each fork, which close it. */
  readonly podRuntime?:
    ((apiAddress: () => string) => PodRuntime & { close(): Promise<void> }) | undefined;
}

export interface MemoryServer extends RunningService {
  readonly url: string;
  readonly api: ApiServer;
  /** The generated certificates; undefined if the options had `serving`. */
  readonly pki: MemoryPki | undefined;
  readonly snapshots: Snapshots;
  readonly operations: Operations;
  readonly clusterClock: ClusterClock;
  /** The server's store and resources, and a client that no fault affects. */
  readonly parts: ControlParts;
  /** The containers that run as local processes; undefined without `podRuntime`. */
  readonly processes: ProcessControl | undefined;
  readonly ended: Promise<void>;
  /** Starts an independent copy on a free port, with the same credentials. */
  fork(context: ServiceContext): Promise<MemoryServer>;
}

interface Credentials extends Pick<ApiBackend, 'serving' | 'tokens' | 'frontProxy'> {
  readonly pki?: MemoryPki;
}

/** What one server, or a fork of it, is started from. */
interface Recipe {
  readonly options: MemoryServerOptions & ServeApiOptions;
  readonly credentials: Credentials;
  readonly parent?: Pick<Machinery, 'store' | 'clusterClock'> & { readonly snapshots: Snapshots };
}

/** What a server has before its API exists. */
interface Machinery {
  readonly store: MemoryStore;
  readonly clusterClock: ClusterClock;
  readonly leader: SoleLeader;
  readonly fence: WriteFence;
}

/** What is built together with the control routes. */
interface Controls {
  readonly parts: ControlParts;
  readonly operations: Operations;
  readonly snapshots: Snapshots;
}

const DEFAULTS: ServeApiOptions = {
  name: 'apiserver',
  listen: '127.0.0.1:0',
  cache: true,
  ...defaultsOf(API_SETTINGS),
};

const CACHE_LIMITS = {
  // In production, each cache grows to hold 75 s of events. A fast test suite would fill that.
  historyEventsMax: 1_600,
  historyBytesMax: 16 * 1024 * 1024,
  // The default objects are stored before the caches start. kube-apiserver creates them afterwards,
  // so it serves a watch from their revisions for as long as its history lasts.
  historyLoadMs: Infinity,
  // The store keeps its last revisions for inspection, so compaction would not end a token.
  continueExpiresMs: 5 * 60_000,
};

/** The options in which a server for tests differs from a durable one. */
const FOR_TESTS = {
  // A test's client need not retry a 429.
  withoutDefaultRequestLimits: true,
  cacheLimits: CACHE_LIMITS,
  // kube-apiserver starts the cache of a custom resource late, and has no earlier events.
  withoutCustomResourceHistory: true,
};

/** The data ends with the server, so there is nothing to hand over and little to wait for. */
const LIMITS = { shutdownWatchSpreadMs: 0, shutdownGraceMs: 100 };

/** Resolves once the server is ready. A failed start leaves no port or timer behind. */
export async function startMemoryServer(
  given: MemoryServerOptions,
  context: ServiceContext,
): Promise<MemoryServer> {
  const options = { ...DEFAULTS, ...given };
  checkVersion(options);
  checkApiFeatures(options);
  if (options.podRuntime !== undefined && !isLoopback(options.listen)) {
    throw new CommandError(
      '--image requires a loopback --bind-address: any user who can create a Pod can run code as you.',
    );
  }
  const credentials = await credentialsOf(options, context.clock.wallMs());
  return startService(context.logger, (defer) =>
    assemble({ options, credentials }, context, defer),
  );
}

async function assemble(
  { options, credentials, parent }: Recipe,
  context: ServiceContext,
  defer: Defer,
): Promise<Omit<MemoryServer, 'close'>> {
  const machinery = await openMachinery(context, parent);
  const { store, clusterClock, leader, fence } = machinery;
  defer(() => store.close());
  let apiAddress = options.listen;
  const podRuntime = options.podRuntime?.(() => apiAddress);
  defer(() => podRuntime?.close());
  let controls: Controls | undefined;
  const routes = (parts: ControlParts): readonly ControlRoute[] => {
    store.flow = parts.scheduler.background('compaction');
    const operations = new Operations({ ...parts, idle: (signal) => api.idle(signal) });
    const random = context.random.fork('snapshots');
    const hasWorkloads = (options.workloads ?? false) !== false;
    const awaitProcesses = (): Promise<void> => whenRestored({ processes, operations });
    const server = { ...parts, ...machinery, operations, random, hasWorkloads, awaitProcesses };
    controls = { parts, operations, snapshots: new Snapshots(server, parent?.snapshots) };
    return [...resetRoutes(controls.snapshots), ...clockRoutes(clusterClock, operations)];
  };
  const backend: ApiBackend = {
    ...credentials,
    kv: store.kv,
    isInMemory: true,
    podRuntime,
    onListening: (bound) => (apiAddress = bound),
    wrapAdmission: (plugins) => fence.around(plugins),
    overrides: {
      limits: { ...LIMITS, ...options.limits },
      ...FOR_TESTS,
      clusterClock,
      leadership: leader,
      whenPopulated: store.whenPopulated,
      bootstrap: parent === undefined ? await preload(store, options, context) : [],
      control: { faults: true, routes, onWrite: (signal) => fence.enter(signal) },
    },
  };
  const endpoint = podRuntime?.network && { advertise: endpointOf(options) };
  const { api, address, processes } = await serveApi(
    { ...options, ...endpoint },
    backend,
    context,
    defer,
  );
  assert(controls !== undefined, 'an API server builds its routes when it is created');
  const { parts, operations, snapshots } = controls;
  const installer = { ...parts, settle: () => operations.settle() };
  await snapshots.saveInitial(() => installManifests(installer, options.manifests ?? []));
  const forked: Recipe = {
    options: { ...options, listen: address.replace(/\d+$/, '0'), manifests: [] },
    credentials,
    parent: { store, clusterClock, snapshots },
  };
  return {
    addresses: [address],
    url: `https://${address}`,
    api,
    pki: credentials.pki,
    snapshots,
    operations,
    clusterClock,
    parts,
    processes,
    fork: (own) => startFork(forked, operations, own),
    ended: Promise.race([api.run(), store.failed]),
    renewCertificates: () => undefined,
  };
}

async function startFork(
  recipe: Recipe,
  ofParent: Operations,
  context: ServiceContext,
): Promise<MemoryServer> {
  const fork = await ofParent.runSettled(() =>
    startService(context.logger, (defer) => assemble(recipe, context, defer)),
  );
  await whenRestored(fork);
  return fork;
}

/** A webhook is reached only once the EndpointSlice has followed its Pod. */
async function whenRestored(server: Pick<MemoryServer, 'processes' | 'operations'>): Promise<void> {
  if ((await server.processes?.whenRestored()) === true) await server.operations.settle();
}

/** A fork has the data and the time of its parent, and from then on its own. */
async function openMachinery(
  context: ServiceContext,
  parent: Recipe['parent'],
): Promise<Machinery> {
  const clusterClock = new ClusterClock(context.clock, parent?.clusterClock.position.leadMs);
  const leaseClock = clusterClock.expiries;
  const store = await MemoryStore.open({ ...context, leaseClock }, parent?.store);
  return { store, clusterClock, leader: new SoleLeader(), fence: new WriteFence() };
}

/** Fills a new store from the image, and returns the bootstrap steps that remain. */
async function preload(
  store: MemoryStore,
  options: Recipe['options'],
  context: ServiceContext,
): Promise<readonly BootstrapStep[]> {
  // An image is not encrypted, and has the roles of the default gates.
  const hasGates = Object.keys(options.featureGates ?? {}).length > 0;
  if (hasGates || options.encryptionProviderConfig !== undefined)
    return ['defaults', 'keptObjects'];
  const version = checkVersion(options);
  await store.write([], loadBootstrapImage(version, controllersOf(options), context));
  return ['keptObjects'];
}

async function credentialsOf(options: Recipe['options'], nowMs: number): Promise<Credentials> {
  const tokens = serviceAccountTokens(options.serviceAccounts);
  if (options.serving !== undefined) return { tokens, serving: options.serving };
  const { host } = parseAddress(options.listen) as HostPort;
  const pki = options.pki ?? (await createMemoryPki([host], nowMs));
  const ca = pki.ca.certificate;
  const frontProxy = await createFrontProxyPki(nowMs);
  const pair =
    options.podRuntime === undefined
      ? pki.serving
      : await issueServingCertificate(pki.ca, [...pki.hosts, ...inClusterHosts(options)], nowMs);
  return { tokens, serving: { ...pair, clientCa: ca, servingCa: ca }, pki, frontProxy };
}

/** The endpoint of the Service `kubernetes` in the Pods' network. */
function endpointOf({ namedNodes }: Recipe['options']): string {
  const [node = ''] = controlPlaneNames({ named: namedNodes });
  return `${nodeIp(node)}:${API_NODE_PORT}`;
}

/** The addresses and Node names at which Pods reach the server. */
function inClusterHosts({
  serviceClusterIpRange,
  namedNodes,
}: Recipe['options']): readonly string[] {
  const [range] = parseClusterIpRanges(serviceClusterIpRange);
  const nodes = controlPlaneNames({ named: namedNodes });
  return [range.nameOf(range.lowest), GATEWAY_IP, ...nodes, ...nodes.map(nodeIp)];
}
