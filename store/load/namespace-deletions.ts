/**
 * Counts the keys that go with a namespace of Kubernetes. Its deletion is a run of single deletes,
 * which may come through any member, so they are counted as they are applied:
 *
 *   the namespace gets a deletionTimestamp -> its objects are deleted -> the namespace is deleted
 *
 * A run is shown with the delete of the namespace, or of its default ServiceAccount, which goes
 * even if a finalizer holds the namespace.
 */
import { bytesId, utf8 } from '../../base/encoding/bytes';
import type { KeyValue, WatchEvent } from '../kv';
import { registryResourceOf } from '../registry-resource';
import { isTerminating } from './terminating';

const NAMESPACES = '/registry/namespaces/';
const NAMESPACES_BYTES = utf8(NAMESPACES);
const LAST_KEYS = /^\/registry\/(?:namespaces\/([^/]+)|serviceaccounts\/([^/]+)\/default)$/;
const RUNS_MAX = 256;

/** The deletes since a namespace was marked. It keeps growing while they continue. */
export interface NamespaceRun {
  readonly namespace: string;
  readonly keys: number;
  /** The revision of the first delete. */
  readonly revision: number;
}

interface OpenRun extends NamespaceRun {
  keys: number;
  revision: number;
  hasEnded?: boolean;
}

/** The runs in progress. */
export class NamespaceDeletions {
  /** By namespace, the oldest first. */
  readonly #runs = new Map<string, OpenRun>();

  applied({ kind, keyValue }: WatchEvent, revision: number): void {
    const { key } = keyValue;
    if (kind === 'delete') {
      if (this.#runs.size > 0) this.#deleted(bytesId(key), revision);
    } else if (isNamespace(key)) this.#written(bytesId(key).slice(NAMESPACES.length), keyValue);
  }

  /** The run that the deletion of this key shows to be that of a namespace. */
  shownBy(key: Uint8Array): NamespaceRun | undefined {
    if (this.#runs.size === 0) return undefined;
    const [, own, ofAccount] = LAST_KEYS.exec(bytesId(key)) ?? [];
    const run = this.#runs.get(own ?? ofAccount ?? '');
    return run !== undefined && run.keys > 0 ? run : undefined;
  }

  #written(namespace: string, { version, value }: KeyValue): void {
    const isMarked = isTerminating(value);
    // A namespace that is created again has nothing to do with the run of the former one.
    if (version === 1 || !isMarked) this.#runs.delete(namespace);
    if (!isMarked || this.#runs.has(namespace)) return;
    this.#runs.set(namespace, { namespace, keys: 0, revision: 0 });
    for (const oldest of this.#runs.keys()) {
      if (this.#runs.size <= RUNS_MAX) break;
      this.#runs.delete(oldest);
    }
  }

  #deleted(id: string, revision: number): void {
    const prefix = registryResourceOf(id)?.prefix;
    if (prefix === undefined) return;
    const [namespace = '', name] = id.slice(prefix.length).split('/');
    if (name === undefined && prefix !== NAMESPACES) return;
    const run = this.#runs.get(namespace);
    if (run === undefined || run.hasEnded === true) return;
    run.keys += 1;
    run.revision ||= revision;
    run.hasEnded = prefix === NAMESPACES;
  }
}

/** This runs for every put. It starts at the end, since all of Kubernetes' keys begin alike. */
function isNamespace(key: Uint8Array): boolean {
  for (let i = NAMESPACES_BYTES.length - 1; i >= 0; i--) {
    if (key[i] !== NAMESPACES_BYTES[i]) return false;
  }
  return true;
}
