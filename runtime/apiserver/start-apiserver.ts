/** Wires up one stateless Kubernetes API server over the store. */
import { networkInterfaces } from 'node:os';
import { standardPlugins } from '../../apiserver/admission';
import { createApiServer, type ApiServerParts } from '../../apiserver/api-server';
import {
  allowAllAuthorizer,
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  StaticTokenAuthenticator,
  unionAuthorizer,
  X509Authenticator,
  type Authorizer,
} from '../../apiserver/auth';
import { selectControllers } from '../../apiserver/controllers';
import { ApiHttpServer } from '../../apiserver/http';
import { CommandError } from '../../base/failure';
import {
  formatAddress,
  isCertificate,
  listenError,
  parseAddress,
  readApiFile,
  requestedOrganizations,
  sendMessages,
  type HostPort,
} from '../../base/node';
import { dataPaths } from '../data-dir/data-directory';
import type { StorageOptions } from '../etcd/servers';
import type { AccessOptions, ApiFeatureOptions, ApiFileOptions, StoreOptions } from '../options';
import { pkiPaths, readPem } from '../pki/pki';
import { startService, type Defer, type RunningService, type ServiceContext } from '../service';
import { advertisedAddress } from './advertised';
import { openApiStorage } from './api-storage';
import { openAuditLog } from './audit-log';
import { checkApiFeatures, loadTokens } from './check-options';
import { openEncryption } from './encryption-file';

/** Options of {@link startApiServer}. */
export interface StartApiServerOptions
  extends StoreOptions, StorageOptions, AccessOptions, ApiFeatureOptions, ApiFileOptions {
  readonly name: string;
  readonly listen: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly clientCa?: string;
  readonly tokenFile?: string;
  readonly serviceAccountIssuer: string;
  readonly serviceAccountSigningKeyFile?: string;
  readonly serviceAccountKeyFile?: readonly string[];
  readonly cache: boolean;
}

/** What the serving side of TLS is made of, PEM. */
interface ServingCertificates {
  readonly certificate: string;
  readonly key: string;
  readonly clientCa: string;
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
  const { clock, random, logger } = context;
  checkApiFeatures(options);
  const staticTokens = loadTokens(options.tokenFile);
  const tokens = openServiceAccountTokens(options);
  const closed = new AbortController();
  defer(() => closed.abort());
  const encryption = openEncryption(options.encryptionProviderConfig, context, closed.signal);
  const auditLog = openAuditLog(options, context);
  defer(() => auditLog?.close());
  const storage = openApiStorage(options, context);
  defer(() => storage.close());
  const serving = readServing(options);
  const api = createApiServer({
    name: options.name,
    authorities: {
      clients: serving.clientCa,
      // Of a certificate that was brought along, the authority is not known.
      ...(options.tlsCert === undefined ? { serving: serving.clientCa } : {}),
    },
    kv: storage.kv,
    clock,
    random: random.fork('apiserver'),
    logger,
    readApiFile,
    authenticators: ({ storageOf }) => [
      new X509Authenticator(),
      new StaticTokenAuthenticator(staticTokens),
      new ServiceAccountAuthenticator({ tokens, storageOf, clock }),
    ],
    allowAnonymous: options.anonymousAuth,
    authorizer: (server) => authorizerOf(options, server),
    serviceAccountTokens: tokens,
    admissionPlugins: (server) =>
      standardPlugins(
        { ...server, certificates: { isCertificate, requestedOrganizations } },
        options,
      ),
    controllers: selectControllers(options.controllers ?? ['*']),
    serviceClusterIpRange: options.serviceClusterIpRange,
    withoutCache: !options.cache,
    ...(encryption === undefined ? {} : { encryption }),
    ...(auditLog === undefined ? {} : { auditLog }),
  });
  const { handle, limits } = api;
  const edge = { handle, sendMessages, clock, logger, limits };
  const server = new ApiHttpServer({ ...edge, ...serving });
  const address = await listen(server, options.listen);
  defer(() => server.close());
  defer(() => api.close());
  const advertised = advertisedAddress(address, networkInterfaces());
  await Promise.all([storage.checkAccess?.(), api.start(advertised)]);
  return {
    addresses: [address],
    ended: api.run(),
    renewCertificates: () => {
      storage.renew();
      server.renew(readServing(options));
    },
  };
}

function authorizerOf(
  { authorizationMode }: StartApiServerOptions,
  server: ApiServerParts,
): Authorizer {
  if (authorizationMode === 'AlwaysAllow') return allowAllAuthorizer;
  return unionAuthorizer(mastersAuthorizer, rbacAuthorizer(server));
}

async function listen(server: ApiHttpServer, address: string): Promise<string> {
  const { host, port } = parseAddress(address) as HostPort;
  try {
    return formatAddress({ host, port: await server.listen({ host, port }) });
  } catch (error) {
    throw new CommandError(`${listenError(address, error).message}: choose another address.`);
  }
}

function readServing(options: StartApiServerOptions): ServingCertificates {
  const { tlsCert, tlsKey, clientCa } = options;
  if (options.endpoints !== undefined && (tlsCert === undefined || tlsKey === undefined)) {
    throw new CommandError('--endpoints requires --tls-cert, --tls-key and --client-ca.');
  }
  const pki = pkiPaths(dataPaths(options.dataDir).pki);
  return {
    certificate: readPem(tlsCert ?? pki.apiServer.certificate),
    key: readPem(tlsKey ?? pki.apiServer.key),
    clientCa: readPem(clientCa ?? pki.apiAuthority.certificate),
  };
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
