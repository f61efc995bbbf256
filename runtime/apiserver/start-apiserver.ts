/** `keelson apiserver`: one stateless Kubernetes API server over the store. */
import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { standardPlugins } from '../../apiserver/admission';
import { createApiServer, type ApiServerParts } from '../../apiserver/api-server';
import {
  allowAllAuthorizer,
  mastersAuthorizer,
  parseTokenFile,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  StaticTokenAuthenticator,
  unionAuthorizer,
  X509Authenticator,
  type Authorizer,
  type StaticToken,
} from '../../apiserver/auth';
import { ApiHttpServer } from '../../apiserver/http';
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
import { advertisedAddress } from './advertised';
import type { ApiFileFlags } from '../../cli/flags/api-flags';
import { openApiStorage } from './api-storage';
import { openAuditLog } from './audit-log';
import { dataPaths } from '../data-dir/data-directory';
import { openEncryption } from './encryption-file';
import type { StorageFlags } from '../../cli/flags/etcd-flags';
import { CommandError } from '../../base/failure';
import type { AccessFlags, LogFlags, StoreFlags } from '../../cli/flags/flags';
import { pkiPaths, readPem } from '../pki/pki';
import { runService, type RunningService, type ServiceParts } from '../service';

/** The flags of `keelson apiserver`. */
export interface ApiServerFlags
  extends LogFlags, StoreFlags, StorageFlags, AccessFlags, ApiFileFlags {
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

/** Runs an API server until it is told to stop. */
export async function runApiServer(flags: ApiServerFlags): Promise<void> {
  await runService(flags.name, flags, (parts) => startApiServer(flags, parts));
}

async function startApiServer(flags: ApiServerFlags, parts: ServiceParts): Promise<RunningService> {
  const { clock, random, logger } = parts;
  const staticTokens = readTokens(flags.tokenFile);
  const tokens = openServiceAccountTokens(flags);
  const encryption = openEncryption(flags.encryptionProviderConfig, parts);
  const auditLog = openAuditLog(flags, parts);
  const storage = openApiStorage(flags, parts);
  const serving = readServing(flags);
  const api = createApiServer({
    name: flags.name,
    authorities: {
      clients: serving.clientCa,
      // Of a certificate that was brought along, the authority is not known.
      ...(flags.tlsCert === undefined ? { serving: serving.clientCa } : {}),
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
    allowAnonymous: flags.anonymousAuth,
    authorizer: (server) => authorizerOf(flags, server),
    serviceAccountTokens: tokens,
    admissionPlugins: (server) =>
      standardPlugins({ ...server, certificates: { isCertificate, requestedOrganizations } }),
    withoutCache: !flags.cache,
    ...(encryption === undefined ? {} : { encryption }),
    ...(auditLog === undefined ? {} : { auditLog }),
  });
  const { handle, limits } = api;
  const edge = { handle, sendMessages, clock, logger, limits };
  const server = new ApiHttpServer({ ...edge, ...serving });
  const address = await listen(server, flags.listen);
  await api.start(advertisedAddress(address, networkInterfaces()));
  return {
    addresses: [address],
    ended: api.run(),
    renewCertificates: () => {
      storage.renew();
      server.renew(readServing(flags));
    },
    close: async () => {
      await api.close();
      await server.close();
      await auditLog?.close();
      storage.close();
    },
  };
}

function authorizerOf({ authorizationMode }: ApiServerFlags, server: ApiServerParts): Authorizer {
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

function readServing(flags: ApiServerFlags): ServingCertificates {
  const { tlsCert, tlsKey, clientCa } = flags;
  if (flags.endpoints !== undefined && (tlsCert === undefined || tlsKey === undefined)) {
    throw new CommandError('--endpoints needs --tls-cert, --tls-key and --client-ca too.');
  }
  const pki = pkiPaths(dataPaths(flags.dataDir).pki);
  return {
    certificate: readPem(tlsCert ?? pki.apiServer.certificate),
    key: readPem(tlsKey ?? pki.apiServer.key),
    clientCa: readPem(clientCa ?? pki.apiAuthority.certificate),
  };
}

function openServiceAccountTokens(flags: ApiServerFlags): ServiceAccountTokens {
  const { serviceAccountKeyFile = [], serviceAccountIssuer: issuer } = flags;
  const own = pkiPaths(dataPaths(flags.dataDir).pki).serviceAccounts;
  const signing = flags.serviceAccountSigningKeyFile;
  if (flags.endpoints !== undefined && signing === undefined) {
    throw new CommandError('--endpoints needs --service-account-signing-key-file too.');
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
    throw new CommandError(`Cannot use the service-account keys in ${files}: ${why}`);
  }
}

function readTokens(file: string | undefined): readonly StaticToken[] {
  if (file === undefined) return [];
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    throw new CommandError(`Cannot read the token file ${file}: ${(error as Error).message}`);
  }
  return parseTokenFile(text, file);
}
