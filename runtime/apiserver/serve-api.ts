/**
 * Puts the Kubernetes API on a TLS port, over any store. A durable API server and the in-memory
 * server differ only in where their store and credentials come from; all features are wired here.
 */
import { standardPlugins, type AdmissionPlugin } from '../../apiserver/admission';
import {
  createApiServer,
  type ApiServer,
  type ApiServerOptions,
  type ApiServerParts,
} from '../../apiserver/api-server';
import {
  allowAllAuthorizer,
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  StaticTokenAuthenticator,
  unionAuthorizer,
  X509Authenticator,
  type Authorizer,
  type ServiceAccountTokens,
} from '../../apiserver/auth';
import type { FeatureSettings } from '../../apiserver/features';
import { ApiHttpServer } from '../../apiserver/http';
import { isDecodeFailure } from '../../apiserver/storage';
import { UndecodableObjectsError } from '../../apiserver/undecodable';
import { offeredBy, valuesOf } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import {
  ConnectionLimit,
  formatAddress,
  isCertificate,
  listenError,
  NodeHttpsClient,
  parseAddress,
  readApiFile,
  requestedOrganizations,
  acceptWebSocket,
  type HostPort,
} from '../../base/node';
import type { ProcessControl } from '../../apiserver/workloads';
import type { Kv } from '../../store';
import type { PodRuntime } from '../../workloads';
import type {
  AccessOptions,
  ApiFeatureOptions,
  ApiFileOptions,
  ServerOptions,
} from '../../setup/settings/options';
import type { NamedFiles } from '../../setup/settings/config-file';
import { loadOnce, type CertificateLoader } from '../../setup/pki/certificate-reloader';
import type { Defer, ServiceContext } from '../service';
import { API_SETTINGS } from '../../setup/settings/settings';
import { addAuditDiskMetrics } from '../../setup/monitoring/resource-metrics';
import { loadAdmissionConfig } from './admission-file';
import { resolveAdvertised } from './advertised';
import { openAuditLog, type PinnedAuditLog } from './audit-log';
import { checkApiFeatures, externalAuthModule, loadTokens } from './check-options';
import { openEncryption } from './encryption-file';
import { checkUnencrypted, EncryptionRecord } from './encryption-record';
import { openFrontProxy, type FrontProxyOptions } from './front-proxy';
import type { FrontProxyPki } from '../../setup/pki/memory-credentials';
import { controllersOf, workloadsOf } from './selected-controllers';
import { shownFlags } from './shown-flags';
import { VersionedApi, type LastVersion } from './versioned-api';
import { certManagerHint, workloadsHint } from './workloads-hint';

/** The options of an API server that do not depend on its store. */
export interface ServeApiOptions
  extends
    AccessOptions,
    ApiFeatureOptions,
    ApiFileOptions,
    FrontProxyOptions,
    NamedFiles,
    PinnedAuditLog,
    Pick<ServerOptions, 'name' | 'listen' | 'advertise' | 'cache'>,
    Partial<Pick<ServerOptions, 'apiserverCount'>> {
  /** See {@link ApiServerOptions.emptyNamespaces}. */
  readonly emptyNamespaces?: boolean;
}

/** The server side of TLS, as PEM. */
export interface ServingCertificates {
  readonly certificate: string;
  readonly key: string;
  /** Verifies client certificates. */
  readonly clientCa: string;
  /** The CA of `certificate`, if known. It is published in `kube-root-ca.crt`. */
  readonly servingCa?: string;
}

/** The store and credentials of an API server. */
export interface ApiBackend {
  readonly kv: Kv;
  /** The data ends with the server, so its Kubernetes version is not recorded. */
  readonly isInMemory?: boolean;
  readonly lastVersion?: LastVersion | undefined;
  readonly serving: ServingCertificates;
  readonly tokens: ServiceAccountTokens;
  /** Used unless the options name front-proxy files. */
  readonly frontProxy?: FrontProxyPki | undefined;
  /** Reads the front-proxy files; by default only once. */
  readonly certificates?: CertificateLoader;
  /** Rejects if the store does not accept this server's credentials. */
  readonly checkAccess?: () => Promise<void> | undefined;
  /** Settings that only this kind of backend has. Its `control` adds to that of the options. */
  readonly overrides?: Partial<ApiServerOptions>;
  /** Runs the containers of mapped images. */
  readonly podRuntime?: PodRuntime | undefined;
  /** Receives the bound address before any controller starts. */
  readonly onListening?: (address: string) => void;
  /** Adds to the admission plugins that the options select. */
  readonly wrapAdmission?: (plugins: readonly AdmissionPlugin[]) => readonly AdmissionPlugin[];
}

/** An API server that is ready. */
export interface ServedApi {
  readonly processes: ProcessControl | undefined;
  readonly api: ApiServer;
  readonly http: ApiHttpServer;
  /** `host:port`, with the port that was bound. */
  readonly address: string;
}

/** Listens, bootstraps and resolves once ready. All that it opens is released through `defer`. */
export async function serveApi(
  options: ServeApiOptions,
  backend: ApiBackend,
  context: ServiceContext,
  defer: Defer,
): Promise<ServedApi> {
  const { wrapAdmission = (plugins: readonly AdmissionPlugin[]) => plugins } = backend;
  const shared = apiServerOptions(options, backend, context, defer);
  const auditLog = openAuditLog(options, context);
  defer(() => auditLog?.close());
  const closed = new AbortController();
  defer(() => closed.abort());
  const { kv, overrides: { keyPrefix } = {} } = backend;
  const store = { ...context, kv, keyPrefix, signal: closed.signal };
  const record = new EncryptionRecord(store);
  const encryption = openEncryption(options.encryptionProviderConfig, store, record);
  const { hint } = context;
  const hints = hint === undefined || shared.workloads !== undefined ? [] : [workloadsHint(hint)];
  const create = (features: FeatureSettings): ApiServer => {
    const server = createApiServer({
      ...shared,
      ...features,
      ...(encryption && { encryption }),
      ...(auditLog && { auditLog }),
      admissionPlugins: (parts) => [
        ...wrapAdmission(shared.admissionPlugins(parts)),
        ...hints,
        ...(shared.workloads === undefined ? [] : [certManagerHint(parts)]),
      ],
      isStoreInMemory: backend.isInMemory === true,
      ...backend.overrides,
      control: { ...shared.control, ...backend.overrides?.control },
    });
    addAuditDiskMetrics(server.metrics, auditLog?.readSpace);
    return server;
  };
  const durable = backend.isInMemory ? undefined : store;
  const versioned = new VersionedApi(create, options, durable, backend.lastVersion);
  // A server in memory needs no file to live, and a test runner may hold many descriptors.
  const connections = durable && new ConnectionLimit(context);
  const http = new ApiHttpServer({
    ...(connections && { connections }),
    handle: versioned.handle,
    limits: versioned.server.limits,
    acceptWebSocket,
    clock: context.clock,
    logger: context.logger,
    ...backend.serving,
  });
  const address = await listen(http, options.listen);
  backend.onListening?.(address);
  defer(() => http.close());
  defer(() => versioned.server.close());
  defer(() => closed.abort());
  const advertised = await resolveAdvertised(address, options.advertise);
  await backend.checkAccess?.();
  if (durable !== undefined && encryption === undefined) await checkUnencrypted(durable);
  await versioned.settle();
  const api = versioned.server;
  connections?.countIn(api.metrics);
  await api.start(advertised).catch((error: unknown) => {
    auditLog?.throwIfFailing();
    explainStartFailure(error);
  });
  if (durable !== undefined && encryption !== undefined) await record.begin();
  return { api, http, address, processes: shared.workloads?.processes };
}

/** Without a watch cache, only the bootstrap notices an undecodable object. */
function explainStartFailure(error: unknown): never {
  if (!(error instanceof Error)) throw error;
  if (!(error instanceof UndecodableObjectsError) && !isDecodeFailure(error.message)) throw error;
  throw new CommandError(
    `${error.message}. Check that --encryption-provider-config has the key of each encrypted ` +
      'object, and the identity provider for the others. To serve what can be read, run ' +
      'keelson up, serve or apiserver with --allow-undecodable.',
  );
}

function apiServerOptions(
  options: ServeApiOptions,
  { kv, serving, tokens, frontProxy, podRuntime, certificates = loadOnce }: ApiBackend,
  context: ServiceContext,
  defer: Defer,
): ApiServerOptions {
  const { clock, random, logger } = context;
  checkApiFeatures(options);
  const staticTokens = loadTokens(options.tokenFile, (message) => logger.warn(message));
  const admission = loadAdmissionConfig(options, (message) => logger.warn(message));
  const closed = new AbortController();
  defer(() => closed.abort());
  const https = new NodeHttpsClient();
  defer(() => https.close());
  const parts = { clock, logger, https, audiences: tokens.audiences, signal: closed.signal };
  const external = externalAuthModule(options)?.openExternalAuth(options, parts);
  return {
    ...valuesOf(offeredBy(API_SETTINGS, 'library'), options),
    name: options.name,
    flags: shownFlags(options),
    authorities: {
      clients: serving.clientCa,
      ...(serving.servingCa === undefined ? {} : { serving: serving.servingCa }),
    },
    kv,
    clock,
    random: random.fork('apiserver'),
    logger,
    readApiFile,
    authenticators: (server) => [
      new X509Authenticator(),
      new StaticTokenAuthenticator(staticTokens),
      new ServiceAccountAuthenticator({ ...server, tokens }),
      ...(external === undefined ? [] : [external.authenticator]),
    ],
    allowAnonymous: options.anonymousAuth,
    authorizer: (server) => authorizerOf(options, server, external?.authorizer?.(server.webhooks)),
    serviceAccountTokens: tokens,
    admissionPlugins: (server) =>
      standardPlugins(
        { ...server, certificates: { isCertificate, requestedOrganizations } },
        options,
        admission,
      ),
    controllers: controllersOf(options),
    workloads: workloadsOf(options, podRuntime),
    https,
    apiserverCount: options.apiserverCount,
    frontProxy: openFrontProxy(options, frontProxy, certificates),
    emptyNamespaces: options.emptyNamespaces,
    control: { faults: options.enableFaults },
    undecodable: options.allowUndecodable === true ? 'allow' : 'report',
    withoutCache: !options.cache,
  };
}

function authorizerOf(
  { authorizationMode }: AccessOptions,
  server: ApiServerParts,
  webhook: Authorizer | undefined,
): Authorizer {
  if (authorizationMode === 'AlwaysAllow') return allowAllAuthorizer;
  const chain = authorizationMode
    .split(',')
    .flatMap((mode) => (mode === 'RBAC' ? rbacAuthorizer(server) : (webhook ?? [])));
  return unionAuthorizer(mastersAuthorizer, ...chain);
}

async function listen(server: ApiHttpServer, address: string): Promise<string> {
  const { host, port } = parseAddress(address) as HostPort;
  try {
    return formatAddress({ host, port: await server.listen({ host, port }) });
  } catch (error) {
    throw new CommandError(`${listenError(address, error).message}: choose another address.`);
  }
}
