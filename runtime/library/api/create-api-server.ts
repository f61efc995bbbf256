/** The public `createApiServer`: validates its options, and fills in the missing parts. */
import * as apiserver from '../../../apiserver';
import type { AdmissionParts, AdmissionPlugin } from '../../../apiserver/admission';
import {
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  unionAuthorizer,
  X509Authenticator,
} from '../../../apiserver/auth';
import {
  featureGatesOf,
  newestVersionFor,
  type KubernetesVersion,
} from '../../../apiserver/features';
import { checkFields, STRING, STRINGS } from '../../../base/arguments/check-fields';
import {
  isCertificate,
  NodeHttpsClient,
  readApiFile,
  RealClock,
  requestedOrganizations,
  systemRandom,
} from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import type * as Workloads from '../../../workloads';
import { loadAdmissionConfig, type AdmissionOptions } from '../../apiserver/admission-file';
import { readVersion, recordVersion } from '../../../apiserver/stored-version';
import { serviceAccountTokens } from './service-account-tokens';
import { listen, type Endpoint, type EndpointOptions } from './listen';
import { MEMORY_KVS } from './open-memory-store';
import { readOptions, type CreateApiServerOptions } from './options';

/** An API server that can open its own ports. `close` closes them. */
export interface ListeningApiServer extends apiserver.ApiServer {
  /** Serves the API over HTTPS, with certificates that are generated for this call. */
  listen(options?: EndpointOptions): Promise<Endpoint>;
  [Symbol.asyncDispose](): Promise<void>;
}

type PluginParts = Parameters<typeof apiserver.standardPlugins>[0];

/** Kubernetes' default admission plugins, changed by `selection`, in Kubernetes' order. */
export function standardPlugins(
  parts: Omit<AdmissionParts, 'gates'> & Partial<PluginParts>,
  selection: AdmissionOptions = {},
): readonly AdmissionPlugin[] {
  const names = checkFields('standardPlugins', selection, {
    enableAdmissionPlugins: STRINGS,
    disableAdmissionPlugins: STRINGS,
    admissionControlConfigFile: STRING,
  });
  const { certificates = { isCertificate, requestedOrganizations } } = parts;
  const { gates = featureGatesOf() } = parts;
  const config = loadAdmissionConfig(names, (message) => parts.logger?.warn(message));
  return apiserver.standardPlugins({ ...parts, certificates, gates }, names, config);
}

/**
 * Assembles an API server on the store `kv`; nothing runs before `start`. By default it accepts
 * client certificates and service account tokens, enforces RBAC, calls webhooks, and runs the
 * standard admission plugins and all controllers.
 */
export function createApiServer(given: CreateApiServerOptions): ListeningApiServer {
  const options = withDefaults(readOptions(given));
  const ownHttps = given.https === undefined ? options.https : undefined;
  // The gates may suit only the version of a store that cannot be read yet.
  const assumed = {
    ...options,
    kubernetesVersion: options.kubernetesVersion ?? newestVersionFor(options),
  };
  let api = apiserver.createApiServer(assumed);
  let replaced: Pick<apiserver.ApiServerOptions, 'authorities'> = {};
  const ports: apiserver.ApiHttpServer[] = [];
  const closed = new AbortController();
  const close = async (): Promise<void> => {
    closed.abort();
    await api.close();
    ownHttps?.close();
    await Promise.all(ports.splice(0).map((http) => http.close()));
  };
  const server: ListeningApiServer = {
    handle: (request) => api.handle(request),
    get metrics() {
      return api.metrics;
    },
    limits: api.limits,
    isReady: () => api.isReady(),
    idle: (signal) => api.idle(signal),
    replaceAuthorities: (authorities) => {
      replaced = { authorities };
      api.replaceAuthorities(authorities);
    },
    run: async () => {
      const first = api;
      await first.run();
      if (api !== first) await api.run();
    },
    start: async (address) => {
      const kubernetesVersion = await settleVersion(options, closed.signal);
      // The server was built before its store could be read.
      const isOther = kubernetesVersion !== featureGatesOf(assumed).kubernetesVersion;
      if (isOther && !closed.signal.aborted) {
        const unused = api;
        api = apiserver.createApiServer({ ...options, ...replaced, kubernetesVersion });
        await unused.close();
      }
      await api.start(address);
    },
    listen: async (where = {}) => {
      const { endpoint, http } = await listen(server, options, where);
      ports.push(http);
      return endpoint;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
  return server;
}

/** Records and returns the version to serve: the chosen one, or else that of the store. */
async function settleVersion(
  options: apiserver.ApiServerOptions,
  signal: AbortSignal,
): Promise<KubernetesVersion> {
  const store = { ...options, signal };
  const stored = await readVersion(store);
  const wanted = options.kubernetesVersion ?? stored.version;
  const { kubernetesVersion } = featureGatesOf({ ...options, kubernetesVersion: wanted });
  await recordVersion(store, kubernetesVersion, stored);
  return kubernetesVersion;
}

/** A caller's own reader of `dist/api` does not find the compressed OpenAPI documents. */
function withOpenapiFiles(read: (name: string) => string | undefined): typeof readApiFile {
  return (name) => {
    try {
      return read(name) ?? readApiFile(name);
    } catch (error) {
      if (!name.startsWith('openapi/')) throw error;
      return readApiFile(name);
    }
  };
}

function withDefaults(given: CreateApiServerOptions): apiserver.ApiServerOptions {
  const { clock = new RealClock(), serviceAccountTokens: tokens = serviceAccountTokens() } = given;
  const { workloads } = given;
  const defaultAuthenticators: apiserver.ApiServerOptions['authenticators'] = (parts) => [
    new X509Authenticator(),
    new ServiceAccountAuthenticator({ ...parts, tokens }),
  ];
  return {
    ...given,
    clock,
    // Requests must not wait for a caller who moves its clock by hand.
    sliceClock: new RealClock(),
    isStoreInMemory: MEMORY_KVS.has(given.kv),
    workloads: workloads ? simulate(workloads === true ? {} : workloads) : undefined,
    https: given.https ?? new NodeHttpsClient(),
    random: given.random ?? systemRandom().random,
    logger: given.logger ?? nullLogger,
    readApiFile: withOpenapiFiles(given.readApiFile ?? readApiFile),
    serviceAccountTokens: tokens,
    authenticators: given.authenticators ?? defaultAuthenticators,
    authorizer:
      given.authorizer ?? ((parts) => unionAuthorizer(mastersAuthorizer, rbacAuthorizer(parts))),
    admissionPlugins: given.admissionPlugins ?? ((parts) => standardPlugins(parts)),
  };
}

function simulate(options: Workloads.WorkloadOptions): apiserver.ApiServerOptions['workloads'] {
  return (require('../../../workloads') as typeof Workloads).simulatedWorkloads(options);
}
