/** `up.json`: what runs now, for scripts and for the other commands. */
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { systemCode } from '../../base/node';
import type { ClusterFile } from '../data-dir/data-directory';
import { atOwnPath, unlessLost } from '../data-dir/own-directories';
import type { EtcdServers } from '../settings/etcd-servers';
import type { PkiPaths } from '../pki/pki';

/** Where a child can be reached. */
export interface ChildPlaces {
  readonly addresses: readonly string[];
  /** The address for health and metrics, if they have a listener of their own. */
  readonly metrics?: string;
}

/** One process as `up.json` shows it. */
export interface SupervisedProcess extends ChildPlaces {
  readonly name: string;
  readonly role: 'replica' | 'apiserver';
  readonly pid: number;
}

/** The contents of `up.json`. */
export interface UpFile {
  /** The supervisor. */
  readonly pid: number;
  readonly kubeconfig: string;
  readonly processes: readonly SupervisedProcess[];
  /** The front port, with several API servers. */
  readonly front?: string;
  /** The etcd that objects are kept in, if they are in one. */
  readonly storage?: EtcdServers;
  /** Access to the replicas' etcd API, if objects are kept in the replicas. */
  readonly etcd?: EtcdAccess;
}

/** Reads `up.json`; undefined if nothing runs. */
export function readUpFile(path: string): UpFile | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as UpFile;
  } catch (error) {
    // A power cut may leave it empty, and has ended what ran.
    if (systemCode(error) === 'ENOENT' || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** What a client of etcd needs to reach the store. */
export interface EtcdAccess {
  /** `host:port` of each replica, with commas between them, as etcdctl takes them. */
  readonly endpoints: string;
  /** `ca`, `cert` and `key` are paths of files. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** The way into a cluster for clients of etcd. */
export function etcdAccess({ members }: ClusterFile, pki: PkiPaths): EtcdAccess {
  return {
    endpoints: members.map(({ address }) => address).join(','),
    ca: pki.storeAuthority.certificate,
    cert: pki.storeClient.certificate,
    key: pki.storeClient.key,
  };
}

/** Keeps `up.json` current: each change replaces it in one step, the end removes it. */
export class UpFileWriter {
  readonly #path: string;
  #written = '';

  constructor(path: string) {
    this.#path = path;
  }

  /** Writes the file if it differs from what was written last. */
  write(contents: UpFile): void {
    const text = `${JSON.stringify(contents, undefined, 2)}\n`;
    if (text === this.#written) return;
    // No sync, which would cost time at each change: after a power cut nothing runs anyhow.
    atOwnPath(this.#path, (at) => {
      writeFileSync(`${at}.tmp`, text, { mode: 0o600 });
      renameSync(`${at}.tmp`, at);
    });
    this.#written = text;
  }

  /** Removes it: nothing runs any more. */
  remove(): void {
    unlessLost(this.#path, (at) => rmSync(at, { force: true }));
  }
}
