/** Starts one stateless Kubernetes API server over the replicas or an etcd. */
import { ServiceAccountTokens } from '../../apiserver/auth';
import { CommandError } from '../../base/failure';
import { dataPaths } from '../data-dir/data-directory';
import type { StorageOptions } from '../etcd/servers';
import { CertificateReloader } from '../pki/certificate-reloader';
import { pkiPaths, readPem } from '../pki/pki';
import { startService, type Defer, type RunningService, type ServiceContext } from '../service';
import { openApiStorage } from './api-storage';
import { checkApiFeatures, checkApiFiles } from './check-options';
import { frontProxyDefaults } from './front-proxy';
import { serveApi, type ServeApiOptions } from './serve-api';
import { loadServing, type ServingOptions } from './serving-certificates';

/** Options of {@link startApiServer}. */
export interface StartApiServerOptions extends ServeApiOptions, ServingOptions, StorageOptions {
  readonly serviceAccountIssuer: string;
  readonly serviceAccountSigningKeyFile?: string;
  readonly serviceAccountKeyFile?: readonly string[];
}

/** Starts an API server in this process. Resolves once it is ready. */
export function startApiServer(
  options: StartApiServerOptions,
  context: ServiceContext,
): Promise<RunningService> {
  return startService(context.logger, (defer) => assemble(options, context, defer));
}

async function assemble(
  options: StartApiServerOptions,
  context: ServiceContext,
  defer: Defer,
): Promise<Omit<RunningService, 'close'>> {
  // Invalid options are reported before missing credentials, and before the store is dialled.
  checkApiFeatures(options);
  checkApiFiles(options);
  const tokens = openServiceAccountTokens(options);
  const certificates = new CertificateReloader(context);
  defer(() => certificates.close());
  const storage = openApiStorage(options, context, certificates);
  defer(() => storage.close());
  const serving = loadServing(options, certificates);
  const backend = {
    kv: storage.kv,
    overrides: { control: { faults: options.enableFaults, members: storage.members } },
    serving: serving.initial,
    tokens,
    certificates,
    checkAccess: () => storage.checkAccess?.(),
  };
  const { api, http, address } = await serveApi(withFrontProxy(options), backend, context, defer);
  serving.attach(http);
  return {
    addresses: [address],
    ended: api.run(),
    renewCertificates: () => certificates.check(),
  };
}

function withFrontProxy(options: StartApiServerOptions): StartApiServerOptions {
  // With --endpoints, the default data directory may belong to another cluster.
  if (options.endpoints !== undefined) return options;
  return { ...frontProxyDefaults(options, pkiPaths(dataPaths(options.dataDir).pki)), ...options };
}

function openServiceAccountTokens(options: StartApiServerOptions): ServiceAccountTokens {
  const { serviceAccountKeyFile = [], serviceAccountIssuer: issuer } = options;
  const own = pkiPaths(dataPaths(options.dataDir).pki).serviceAccounts;
  const signing = options.serviceAccountSigningKeyFile;
  if (options.endpoints !== undefined && signing === undefined) {
    throw new CommandError('--endpoints requires --service-account-signing-key-file.');
  }
  const accepted = [...(signing === undefined ? [own.publicKeys] : []), ...serviceAccountKeyFile];
  try {
    return new ServiceAccountTokens({
      issuer,
      signingKey: readPem(signing ?? own.signingKey),
      acceptedKeys: accepted.map(readPem),
    });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    const files = [signing ?? own.signingKey, ...accepted].join(', ');
    const why = (error as Error).message;
    throw new CommandError(`Invalid service account keys in ${files}: ${why}`);
  }
}
