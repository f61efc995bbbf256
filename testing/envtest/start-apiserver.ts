/** The kube-apiserver stand-in: in memory beside the etcd placeholder, or on any real store. */
import type { ServiceAccountTokensOptions } from '../../apiserver/auth';
import type { ApiServerLimits } from '../../apiserver/limits';
import { CommandError } from '../../base/failure';
import { checkApiFeatures, checkApiFiles } from '../../runtime/apiserver/check-options';
import { controllersOf } from '../../runtime/apiserver/selected-controllers';
import {
  serveApi,
  type ServeApiOptions,
  type ServingCertificates,
} from '../../runtime/apiserver/serve-api';
import { checkedServers, type EtcdServers } from '../../setup/settings/etcd-servers';
import { startMemoryServer } from '../memory/start-memory-server';
import { serviceAccountTokens } from '../../runtime/library/api/service-account-tokens';
import { readPem } from '../../setup/pki/pki';
import { loadOnce } from '../../setup/pki/certificate-reloader';
import {
  startService,
  type Defer,
  type RunningService,
  type ServiceContext,
} from '../../runtime/service';
import { claimPlaceholder, type Claim } from './claim';
import { PERSISTENT_HINT } from './placeholder';
import { loadServing, type ServingOptions } from './serving';

export interface ApiServerStandInOptions extends ServeApiOptions, ServingOptions, EtcdServers {
  readonly etcdPrefix: string;
  /** The first issues tokens; all are accepted. */
  readonly serviceAccountIssuers: readonly string[];
  readonly serviceAccountSigningKeyFile: string;
  readonly serviceAccountKeyFiles: readonly string[];
  /** If empty, the issuers. */
  readonly apiAudiences: readonly string[];
  readonly limits: Partial<ApiServerLimits>;
}

interface LoadedOptions extends ApiServerStandInOptions {
  readonly serving: ServingCertificates;
  readonly serviceAccounts: ServiceAccountTokensOptions;
}

type Started = Pick<RunningService, 'addresses' | 'ended'>;

/** Resolves once the server is ready. */
export function startApiServerStandIn(
  options: ApiServerStandInOptions,
  context: ServiceContext,
): Promise<RunningService> {
  return startService(context.logger, async (defer) => {
    checkApiFeatures(options);
    checkApiFiles(options);
    const loaded = {
      ...options,
      emptyNamespaces: !controllersOf(options).includes('kept-objects'),
      serviceAccounts: readServiceAccounts(options),
      serving: await loadServing(options, context.clock.wallMs()),
    };
    const claim = await claimPlaceholder(checkedServers(options).etcdServers, context.clock);
    const started = await (claim === undefined
      ? serveFromEtcd(loaded, context, defer)
      : serveFromMemory(loaded, claim, context, defer));
    return { ...started, renewCertificates: () => undefined };
  });
}

async function serveFromMemory(
  options: LoadedOptions,
  claim: Claim,
  context: ServiceContext,
  defer: Defer,
): Promise<Started> {
  defer(() => claim.close());
  const server = await startMemoryServer(options, context).catch(async (error: unknown) => {
    // Harnesses retry on another port.
    await claim.release();
    throw error;
  });
  defer(() => server.close());
  const etcdStopped = claim.lost.then(() => {
    throw new CommandError(`The etcd stand-in stopped before the API server. ${PERSISTENT_HINT}`);
  });
  return { addresses: server.addresses, ended: Promise.race([server.ended, etcdStopped]) };
}

async function serveFromEtcd(
  options: LoadedOptions,
  context: ServiceContext,
  defer: Defer,
): Promise<Started> {
  const { openApiStorage } =
    require('../../runtime/apiserver/api-storage') as typeof import('../../runtime/apiserver/api-storage');
  const storage = openApiStorage({ ...options, storage: 'etcd', dataDir: '' }, context, loadOnce);
  defer(() => storage.close());
  const backend = {
    kv: storage.kv,
    serving: options.serving,
    tokens: serviceAccountTokens(options.serviceAccounts),
    checkAccess: () => storage.checkAccess?.(),
    overrides: {
      limits: options.limits,
      withoutDefaultRequestLimits: true,
      // After a restart, kube-apiserver makes its clients relist.
      cacheLimits: { historyLoadMs: 0 },
      keyPrefix: options.etcdPrefix,
      control: { faults: true, members: storage.members },
    },
  };
  const { api, address } = await serveApi(options, backend, context, defer);
  return { addresses: [address], ended: api.run() };
}

function readServiceAccounts(options: ApiServerStandInOptions): ServiceAccountTokensOptions {
  const [issuer = '', ...acceptedIssuers] = options.serviceAccountIssuers;
  return {
    issuer,
    acceptedIssuers,
    audiences: options.apiAudiences,
    signingKey: readPem(options.serviceAccountSigningKeyFile),
    acceptedKeys: options.serviceAccountKeyFiles.map(readPem),
  };
}
