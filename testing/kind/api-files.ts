/**
 * Finds the files that a kind configuration names for its API server. Such a path is one of the
 * API server's container, and passes two mounts on its way to this machine:
 *
 *   flag ── apiServer.extraVolumes ──> Node ── extraMounts ──> this machine
 */
import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { flagName, type Settings } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import { AUDIT_TO_STDOUT } from '../../runtime/apiserver/audit-options';
import { readPem } from '../../setup/pki/pki';
import type { NamedFiles } from '../../setup/settings/config-file';
import { API_SETTINGS, FRONT_PROXY_SETTINGS } from '../../setup/settings/settings';
import { isWithin } from '../images/paths';
import type { MemoryServerOptions } from '../memory/start-memory-server';
import type { ClusterPlan } from './plan';
import type { ApiMounts, PathMount } from './plan-api';

/** This machine's places for what a Node has without a mount. */
interface OwnFiles {
  readonly authority: string;
  readonly auditLog: string;
}

type ServerOptions = ClusterPlan['server'];

type ServiceAccounts = NonNullable<MemoryServerOptions['serviceAccounts']>;

type LocatedOptions = ServerOptions & NamedFiles & { readonly serviceAccounts: ServiceAccounts };

/** kubeadm's folder of certificates and keys. It generates those that are missing. */
export const KUBEADM_PKI = '/etc/kubernetes/pki';
const SYSTEM_CERTIFICATES = '/etc/ssl/certs';
const SIGNING_KEY = `${KUBEADM_PKI}/sa.key`;
const PUBLIC_KEY = `${KUBEADM_PKI}/sa.pub`;

/** What kubeadm mounts into the API server by itself. */
const KUBEADM_VOLUMES = [
  KUBEADM_PKI,
  SYSTEM_CERTIFICATES,
  '/etc/ca-certificates',
  '/usr/share/ca-certificates',
  '/usr/local/share/ca-certificates',
].map((path) => ({ hostPath: path, containerPath: path }));

const SETTINGS: Settings = { ...API_SETTINGS, ...FRONT_PROXY_SETTINGS };

/** The options with this machine's paths. Throws for a file that the API server could not read. */
export function locateFiles(
  { server, apiMounts }: Pick<ClusterPlan, 'server' | 'apiMounts'>,
  own: OwnFiles,
): LocatedOptions {
  const files = new ApiFiles(apiMounts, own.authority);
  const located = Object.entries(server).map(([name, path]: [string, unknown]) => {
    if (SETTINGS[name]?.kind !== 'file' || typeof path !== 'string') return [name, path];
    if (name !== 'auditLogPath') return [name, files.input(path, flagName(name))];
    return [name, path === AUDIT_TO_STDOUT ? path : (files.mounted(path) ?? own.auditLog)];
  });
  return {
    ...(Object.fromEntries(located) as ServerOptions),
    serviceAccounts: serviceAccountsOf(server, files),
    locateNamed: (file, path) => files.named(file, path),
  };
}

function serviceAccountsOf(server: ServerOptions, files: ApiFiles): ServiceAccounts {
  const { serviceAccountIssuers: [issuer, ...acceptedIssuers] = [], apiAudiences = [] } = server;
  const { serviceAccountSigningKeyFile = SIGNING_KEY, serviceAccountKeyFiles = [PUBLIC_KEY] } =
    server;
  const read = (path: string): readonly string[] => {
    const isOfKubeadm = path === SIGNING_KEY || path === PUBLIC_KEY;
    if (isOfKubeadm && !existsSync(files.mounted(path) ?? '')) return [];
    return [readPem(files.input(path, 'service account key'))];
  };
  const [signingKey] = read(serviceAccountSigningKeyFile);
  return {
    ...(issuer !== undefined && { issuer }),
    ...(signingKey !== undefined && { signingKey }),
    acceptedIssuers,
    acceptedKeys: serviceAccountKeyFiles.flatMap(read),
    audiences: apiAudiences,
  };
}

class ApiFiles {
  readonly #volumes: readonly PathMount[];
  readonly #ofNode: readonly PathMount[];
  /** What a Node has even without a mount. */
  readonly #ofImage: readonly PathMount[];
  /** The API server's path of each file that was found. */
  readonly #origins = new Map<string, string>();

  constructor({ volumes, ofNode }: ApiMounts, authority: string) {
    this.#volumes = [...KUBEADM_VOLUMES, ...volumes];
    this.#ofNode = ofNode;
    this.#ofImage = [
      { containerPath: `${KUBEADM_PKI}/ca.crt`, hostPath: authority },
      { containerPath: SYSTEM_CERTIFICATES, hostPath: SYSTEM_CERTIFICATES },
    ];
  }

  /** Undefined if the mounts do not lead to this machine. */
  mounted(path: string): string | undefined {
    const onNode = through(this.#volumes, resolve('/', path));
    return onNode && through(this.#ofNode, onNode);
  }

  /** A file that the server reads. */
  input(path: string, what: string): string {
    const onNode = through(this.#volumes, resolve('/', path));
    if (onNode === undefined) {
      throw new CommandError(
        `The API server cannot read the ${what} ${path}: add it to apiServer.extraVolumes.`,
      );
    }
    const places = [this.#ofNode, this.#ofImage].flatMap((mounts) => through(mounts, onNode) ?? []);
    const found = places.find((place) => existsSync(place)) ?? places[0];
    if (found === undefined) {
      throw new CommandError(
        `The API server cannot read the ${what} ${path}: add ${onNode} to the extraMounts of ` +
          'the first control-plane Node.',
      );
    }
    this.#origins.set(found, resolve('/', path));
    return found;
  }

  /** A file that a result of {@link input} names. */
  named(file: string, path: string): string {
    return this.input(resolve(dirname(this.#origins.get(file) ?? '/'), path), 'file');
  }
}

/** The deepest mount decides, and of two at one path the later. */
function through(mounts: readonly PathMount[], path: string): string | undefined {
  const mount = mounts
    .filter(({ containerPath }) => isWithin(path, containerPath))
    .sort((a, b) => a.containerPath.length - b.containerPath.length)
    .at(-1);
  return mount && join(mount.hostPath, relative(mount.containerPath, path));
}
