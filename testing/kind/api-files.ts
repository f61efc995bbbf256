/**
 * Finds the files that a kind configuration names for its API server. Such a path is one of the
 * API server's container, and passes two mounts on its way to this machine:
 *
 *   flag ── apiServer.extraVolumes ──> Node ── extraMounts ──> this machine
 *
 * Pods can write to the mounts, and what they leave there outlasts the cluster. So a link is
 * followed as the container would follow it, and the server reads private copies.
 */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { flagName, type Settings } from '../../base/arguments/settings';
import { CommandError } from '../../base/failure';
import type { PinnedAuditLog } from '../../runtime/apiserver/audit-log';
import { AUDIT_TO_STDOUT } from '../../runtime/apiserver/audit-options';
import { readPem } from '../../setup/pki/pki';
import type { NamedFiles } from '../../setup/settings/config-file';
import { API_SETTINGS, FRONT_PROXY_SETTINGS } from '../../setup/settings/settings';
import { isWithin, resolveInRoot } from '../images/paths';
import type { MemoryServerOptions } from '../memory/start-memory-server';
import type { ClusterPlan } from './plan';
import { KUBEADM_PKI, PUBLIC_KEY, SIGNING_KEY, type ApiMounts, type PathMount } from './plan-api';
import { pinFolderOf, readWithoutLinks } from './without-links';

/** This machine's places for what a Node has without a mount. */
interface OwnFiles {
  readonly authority: string;
  readonly auditLog: string;
  /** A folder that Pods cannot reach. */
  readonly apiFiles: string;
}

type ServerOptions = ClusterPlan['server'];

type ServiceAccounts = NonNullable<MemoryServerOptions['serviceAccounts']>;

type LocatedOptions = ServerOptions &
  NamedFiles &
  PinnedAuditLog & { readonly serviceAccounts: ServiceAccounts };

const SYSTEM_CERTIFICATES = '/etc/ssl/certs';

/** kubeadm would use these if it found them. keelson always generates its own. */
const AUTHORITIES = ['ca.crt', 'ca.key', 'front-proxy-ca.crt', 'front-proxy-ca.key'].map(
  (name) => `${KUBEADM_PKI}/${name}`,
);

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
  const files = new ApiFiles(apiMounts, own);
  const authority = AUTHORITIES.find((path) => files.isGiven(path));
  if (authority !== undefined) {
    throw new CommandError(
      `keelson cannot use the mounted ${authority}, because it generates the cluster's ` +
        'certificate authorities. Remove the mount, or mount the file under another name.',
    );
  }
  const { auditLogPath = AUDIT_TO_STDOUT } = server;
  const mountedLog = auditLogPath === AUDIT_TO_STDOUT ? undefined : files.mounted(auditLogPath);
  const located = Object.entries(server).map(([name, path]: [string, unknown]) => {
    if (SETTINGS[name]?.kind !== 'file' || typeof path !== 'string') return [name, path];
    if (name !== 'auditLogPath') return [name, files.input(path, flagName(name))];
    return [name, path === AUDIT_TO_STDOUT ? path : (mountedLog ?? own.auditLog)];
  });
  return {
    ...(Object.fromEntries(located) as ServerOptions),
    pinAuditLog: mountedLog === undefined ? undefined : pinFolderOf,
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
  readonly #copies: string;
  /** The API server's path of each result of {@link input}. */
  readonly #origins = new Map<string, string>();

  constructor({ volumes, ofNode }: ApiMounts, own: OwnFiles) {
    this.#volumes = [...KUBEADM_VOLUMES, ...volumes].map(({ hostPath, containerPath }) => ({
      hostPath: resolveInRoot((path) => through(ofNode, path) ?? '', hostPath),
      containerPath,
    }));
    this.#ofNode = ofNode;
    this.#ofImage = [
      { containerPath: `${KUBEADM_PKI}/ca.crt`, hostPath: own.authority },
      { containerPath: SYSTEM_CERTIFICATES, hostPath: SYSTEM_CERTIFICATES },
    ];
    this.#copies = own.apiFiles;
  }

  /** A path without links. Undefined if the mounts do not lead to this machine. */
  mounted(path: string): string | undefined {
    return this.#onMachine(this.#follow(path));
  }

  /** Whether a mount puts a file at this path of the Node or of the API server. */
  isGiven(path: string): boolean {
    return [through(this.#ofNode, path), this.mounted(path)].some((at = '') => existsSync(at));
  }

  /** A file that the server reads. A mounted one is copied at the first call. */
  input(given: string, what: string): string {
    const path = resolve('/', given);
    const copy = join(this.#copies, path);
    if (this.#origins.has(copy)) return copy;
    const target = this.#follow(path);
    const name = target === path ? given : `${given}, which is a link to ${target}`;
    const unreadable = (why: string): CommandError =>
      new CommandError(`The API server cannot read the ${what} ${name}: ${why}.`);
    const onNode = through(this.#volumes, target);
    if (onNode === undefined) throw unreadable('add it to apiServer.extraVolumes');
    const mounted = through(this.#ofNode, onNode);
    const ofImage = through(this.#ofImage, onNode);
    if (ofImage !== undefined && !existsSync(mounted ?? '')) {
      this.#origins.set(ofImage, path);
      return ofImage;
    }
    if (mounted === undefined)
      throw unreadable(`add ${onNode} to the extraMounts of the first control-plane Node`);
    try {
      mkdirSync(dirname(copy), { recursive: true });
      writeFileSync(copy, readWithoutLinks(mounted), { mode: 0o600 });
    } catch (error) {
      throw unreadable((error as Error).message);
    }
    this.#origins.set(copy, path);
    return copy;
  }

  /** A file that a result of {@link input} names. */
  named(file: string, path: string): string {
    return this.input(resolve(dirname(this.#origins.get(file) ?? '/'), path), 'file');
  }

  /** The API server's path that the links lead to. */
  #follow(path: string): string {
    return resolveInRoot((each) => this.#onMachine(each) ?? '', resolve('/', path));
  }

  #onMachine(path: string): string | undefined {
    const onNode = through(this.#volumes, path);
    return onNode && through(this.#ofNode, onNode);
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
