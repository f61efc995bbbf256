/**
 * Counts the keys that go with a namespace of Kubernetes. Its deletion is a run of single deletes,
 * which may come through any member, so they are counted as they are applied:
 *
 *   the namespace is updated, to mark it -> its objects are deleted -> the namespace is deleted
 *
 * An update may also be a new label, and deletes may be routine. So a run is a deletion only once
 * the namespace is deleted, or its default ServiceAccount, which goes even if a finalizer holds it.
 */
import { bytesId, utf8 } from '../../base/encoding/bytes';
import type { WatchEvent } from '../kv';
import { registryResourceOf } from '../registry-resource';

const NAMESPACES = '/registry/namespaces/';
const NAMESPACES_BYTES = utf8(NAMESPACES);
const LAST_KEYS = /^\/registry\/(?:namespaces\/([^/]+)|serviceaccounts\/([^/]+)\/default)$/;
/** A large namespace takes minutes to reach its ServiceAccounts, and Pods take time to stop. */
const IDLE_MS = 600_000;
const RUNS_MAX = 256;

/** The deletes since a namespace was updated. It keeps growing while they continue. */
export interface NamespaceRun {
  readonly namespace: string;
  readonly keys: number;
  /** The revision of the first delete. */
  readonly revision: number;
}

interface OpenRun extends NamespaceRun {
  keys: number;
  revision: number;
  untilMs: number;
  isCertain?: boolean;
}

/** The runs in progress. */
export class NamespaceDeletions {
  readonly #nowMs: () => number;
  /** By namespace, the oldest first. */
  readonly #runs = new Map<string, OpenRun>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  applied({ kind, keyValue: { key, version } }: WatchEvent, revision: number): void {
    if (kind === 'delete') {
      if (this.#runs.size > 0) this.#deleted(bytesId(key), revision);
    } else if (isNamespace(key)) this.#written(bytesId(key).slice(NAMESPACES.length), version);
  }

  /** The run that the deletion of this key shows to be that of a namespace. */
  shownBy(key: Uint8Array): NamespaceRun | undefined {
    if (this.#runs.size === 0) return undefined;
    const [, own, ofAccount] = LAST_KEYS.exec(bytesId(key)) ?? [];
    const run = this.#open(own ?? ofAccount ?? '');
    return run !== undefined && run.keys > 0 ? run : undefined;
  }

  #written(namespace: string, version: number): void {
    // A namespace that is created again has nothing to do with the run of the former one.
    if (version === 1) this.#runs.delete(namespace);
    else {
      const run = this.#open(namespace) ?? { namespace, keys: 0, revision: 0, untilMs: 0 };
      run.untilMs = this.#nowMs() + IDLE_MS;
      this.#runs.set(namespace, run);
    }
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
    const run = this.#open(namespace);
    if (run === undefined) return;
    run.keys += 1;
    run.revision ||= revision;
    run.isCertain ||= LAST_KEYS.test(id);
    // Routine deletes must not prolong the run of a namespace that merely got a label.
    if (run.isCertain) run.untilMs = this.#nowMs() + IDLE_MS;
  }

  #open(namespace: string): OpenRun | undefined {
    const run = this.#runs.get(namespace);
    if (run === undefined || this.#nowMs() < run.untilMs) return run;
    this.#runs.delete(namespace);
    return undefined;
  }
}

/** This runs for every put. It starts at the end, since all of Kubernetes' keys begin alike. */
function isNamespace(key: Uint8Array): boolean {
  for (let i = NAMESPACES_BYTES.length - 1; i >= 0; i--) {
    if (key[i] !== NAMESPACES_BYTES[i]) return false;
  }
  return true;
}
