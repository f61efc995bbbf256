/** Starts one stateless Kubernetes API server over the replicas or an etcd. */
import type { ControlParts, ControlRoute } from '../../apiserver/control';
import { addProcessMetrics } from '../../base/node/process/process-metrics';
import { dataPaths } from '../../setup/data-dir/data-directory';
import type { StorageOptions } from '../../setup/settings/etcd-servers';
import { addCertificateMetrics } from '../../setup/monitoring/resource-metrics';
import { CertificateReloader } from '../../setup/pki/certificate-reloader';
import { LOADED_FILES_ROUTE } from '../../setup/pki/loaded-files';
import { pkiPaths } from '../../setup/pki/pki';
import { startService, type Defer, type RunningService, type ServiceContext } from '../service';
import { openApiStorage } from './api-storage';
import { checkApiFeatures, checkApiFiles } from './check-options';
import { frontProxyDefaults } from './front-proxy';
import { lastVersionOf } from './last-version';
import { serveApi, type ServeApiOptions } from './serve-api';
import { loadServiceAccountKeys, type ServiceAccountOptions } from './service-account-keys';
import { loadServing, type ServingOptions } from './serving-certificates';

export interface StartApiServerOptions
  extends ServeApiOptions, ServingOptions, StorageOptions, ServiceAccountOptions {}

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
  const certificates = new CertificateReloader(context);
  defer(() => certificates.close());
  const keys = loadServiceAccountKeys(options, certificates);
  let scheduler: ControlParts['scheduler'] | undefined;
  const isBusy = (): boolean => scheduler?.hasWaitingRequests === true;
  const storage = openApiStorage(options, context, certificates, isBusy);
  defer(() => storage.close());
  keys.tokens.ledger = storage.ledger;
  const serving = loadServing(options, certificates);
  let isAttached = false;
  const loadedFiles: ControlRoute = {
    method: 'GET',
    path: LOADED_FILES_ROUTE,
    // Until then the listener has the files of the start.
    handle: () =>
      isAttached ? certificates.loadedFrom(dataPaths(options.dataDir).pki) : { files: [] },
  };
  const routes = (parts: ControlParts): readonly ControlRoute[] => {
    scheduler = parts.scheduler;
    return [loadedFiles];
  };
  const backend = {
    kv: storage.kv,
    lastVersion: lastVersionOf(options, context.logger),
    overrides: { control: { members: storage.members, routes } },
    serving: serving.initial,
    tokens: keys.tokens,
    certificates,
    checkAccess: () => storage.checkAccess?.(),
  };
  const { api, http, address } = await serveApi(withFrontProxy(options), backend, context, defer);
  addProcessMetrics(api.metrics);
  addCertificateMetrics(api.metrics, () => certificates.contents());
  serving.attach(http);
  keys.attach(http);
  isAttached = true;
  const publish = (): void => api.replaceAuthorities(serving.authorities());
  certificates.afterEachCheck(publish);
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
