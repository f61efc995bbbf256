/**
 * The production API server and MVCC store in this thread, on the memory engine: no Raft, no disk
 * and no native module. The test kit, `keelson up --memory` and the envtest stand-in run it.
 */
import type { ApiServer } from '../../apiserver/api-server';
import { ServiceAccountTokens, type ServiceAccountTokensOptions } from '../../apiserver/auth';
import type { ApiServerLimits } from '../../apiserver/limits';
import { CommandError } from '../../base/failure';
import { createSigningKey, parseAddress, type HostPort } from '../../base/node';
import { MemoryEngine } from '../../store/engine';
import { openLocalStore } from '../../store/replica/local/local-store';
import { serveApi, type ServeApiOptions, type ServingCertificates } from '../apiserver/serve-api';
import { startService, type Defer, type RunningService, type ServiceContext } from '../service';
import { createMemoryPki, type MemoryPki } from './credentials';

/** Options of {@link startMemoryServer}. By default it listens on a free loopback port. */
export interface MemoryServerOptions extends Partial<ServeApiOptions> {
  /** Without these, the server generates its own: see {@link MemoryServer.pki}. */
  readonly serving?: ServingCertificates;
  /** The issuer and keys of service account tokens. A missing signing key is generated. */
  readonly serviceAccounts?: Partial<ServiceAccountTokensOptions>;
  readonly limits?: Partial<ApiServerLimits>;
}

/** A running in-memory server. */
export interface MemoryServer extends RunningService {
  readonly url: string;
  readonly api: ApiServer;
  /** The generated certificates; undefined if the options had `serving`. */
  readonly pki: MemoryPki | undefined;
  readonly ended: Promise<void>;
}

const DEFAULTS: ServeApiOptions = {
  name: 'apiserver',
  listen: '127.0.0.1:0',
  cache: true,
  authorizationMode: 'RBAC',
  anonymousAuth: true,
  auditLogMaxsize: 100,
  auditLogMaxbackup: 0,
};

const DEFAULT_ISSUER = 'https://kubernetes.default.svc.cluster.local';

/** kube-apiserver's compaction interval. */
const HISTORY_KEPT_MS = 5 * 60_000;

/** The data ends with the server, so there is nothing to hand over and little to wait for. */
const LIMITS = { shutdownWatchSpreadMs: 0, shutdownGraceMs: 100 };

/** Resolves once the server is ready. A failed start leaves no port or timer behind. */
export function startMemoryServer(
  options: MemoryServerOptions,
  context: ServiceContext,
): Promise<MemoryServer> {
  return startService(context.logger, (defer) =>
    assemble({ ...DEFAULTS, ...options }, context, defer),
  );
}

async function assemble(
  options: MemoryServerOptions & ServeApiOptions,
  context: ServiceContext,
  defer: Defer,
): Promise<Omit<MemoryServer, 'close'>> {
  const tokens = serviceAccountTokens(options.serviceAccounts);
  const { serving, pki } = await certificatesOf(options, context.clock.wallMs());
  let fail: (error: unknown) => void = () => undefined;
  const storeFailed = new Promise<never>((_, reject) => (fail = reject));
  const store = await openLocalStore({
    engine: new MemoryEngine(),
    clock: context.clock,
    random: context.random.fork('store'),
    logger: context.logger,
    historyKeptMs: HISTORY_KEPT_MS,
    fail,
  });
  defer(() => store.close());
  const overrides = { limits: { ...LIMITS, ...options.limits }, control: { faults: true } };
  const backend = { kv: store.kv, serving, tokens, overrides };
  const { api, address } = await serveApi(options, backend, context, defer);
  return {
    addresses: [address],
    url: `https://${address}`,
    api,
    pki,
    ended: Promise.race([api.run(), storeFailed]),
    renewCertificates: () => undefined,
  };
}

async function certificatesOf(
  { serving, listen }: MemoryServerOptions & ServeApiOptions,
  nowMs: number,
): Promise<{ readonly serving: ServingCertificates; readonly pki?: MemoryPki }> {
  if (serving !== undefined) return { serving };
  const pki = await createMemoryPki([(parseAddress(listen) as HostPort).host], nowMs);
  const ca = pki.ca.certificate;
  return { serving: { ...pki.serving, clientCa: ca, servingCa: ca }, pki };
}

function serviceAccountTokens({
  issuer = DEFAULT_ISSUER,
  signingKey = createSigningKey(),
  acceptedKeys = [],
}: Partial<ServiceAccountTokensOptions> = {}): ServiceAccountTokens {
  try {
    return new ServiceAccountTokens({ issuer, signingKey, acceptedKeys });
  } catch (error) {
    throw new CommandError(`Invalid service account keys: ${(error as Error).message}`);
  }
}
