/** Finds terminating objects that wait for a client's finalizer, and have stopped changing. */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { clipped, evidenceLine, seconds } from '../../../base/findings/wording';
import type { Kv } from '../../../store/index';
import { numberAt, textAt, textsAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import {
  finalizerManager,
  translated,
  type ObservedWrite,
  type StoredObject,
} from '../findings-surface';
import { KEYS_MAX } from './bursts';
import type { Detector } from './detector';
import type { FindingClient } from '../finding-contract';
import type { FindingList } from './finding-list';
import { targetKey, type Sighting } from './sighting';
import { clientName, targetName } from './wording';
import type { SeenWrite } from './write-effects';

/** How long a terminating object may stay unchanged by default. Less than `waitFor` waits. */
export const FINALIZER_MS = 3000;

/** Kubernetes' own finalizers wait for other objects, or for a controller that is turned off. */
const BUILTIN = /^(orphan|foregroundDeletion|([^/]+\.)?(kubernetes|k8s)\.io(\/.*)?)$/;

/** An object that keeps changing gets this many times as long: it may only be counting retries. */
const BUSY_FACTOR = 10;

const FINALIZERS_PER_OBJECT_MAX = 8;
const FINALIZERS = Buffer.from('"finalizers":');

interface Terminating extends Pick<ObservedWrite, 'resource' | 'path' | 'revision'> {
  /** The first write that was seen of the terminating object: usually its deletion. */
  readonly first: Sighting;
  readonly graceEndMs: number;
  readonly changedMs: number;
  readonly finalizers: readonly { readonly name: string; readonly owner: FindingClient }[];
}

/** The `stuck-finalizer` detector. It has no timer: findings are computed when they are read. */
export class StuckFinalizers implements Detector {
  /** The client that added each finalizer, by object and name. */
  readonly #owners = new LRUCache<string, FindingClient>({ max: KEYS_MAX });
  readonly #terminating = new LRUCache<string, Terminating>({ max: KEYS_MAX });

  onWrite({ sighting, isChange, resource, path, revision, previous, current }: SeenWrite): void {
    if (!isChange || ![previous, current].some(mayHaveFinalizers)) return;
    const key = targetKey(sighting.target);
    const names = finalizersOf(current?.object);
    const had = finalizersOf(previous?.object);
    for (const name of names) {
      if (!had.includes(name)) this.#owners.set(`${key}\0${name}`, sighting.client);
    }
    const metadata = current?.object.metadata;
    if (
      current === undefined ||
      names.length === 0 ||
      textAt(metadata, 'deletionTimestamp') === ''
    ) {
      this.#terminating.delete(key);
      return;
    }
    const finalizers = names.map((name) => {
      const manager = clipped(finalizerManager(current.object, name) ?? '');
      const owner = this.#owners.get(`${key}\0${name}`) ?? { user: '', userAgent: '', manager };
      return { name, owner };
    });
    const first = this.#terminating.get(key)?.first ?? sighting;
    const graceMs = 1000 * (numberAt(metadata, 'deletionGracePeriodSeconds') ?? 0);
    const graceEndMs = first.timeMs + graceMs;
    const changedMs = sighting.timeMs;
    const entry = { resource, path, revision, first, finalizers, graceEndMs, changedMs };
    this.#terminating.set(key, entry);
  }

  /** Drops the objects that are gone without a write here, as through another API server. */
  async refresh(kv: Kv): Promise<void> {
    for (const [key, known] of [...this.#terminating.entries()]) {
      const { keyValue } = await translated(kv.get(known.resource.keys.keyOf(known.path)));
      const isGone = keyValue === undefined || keyValue.createRevision > known.revision;
      if (isGone && this.#terminating.peek(key) === known) this.#terminating.delete(key);
    }
  }

  /** Reports the finalizers of the objects that have not changed for `idleMs`. */
  report(findings: FindingList, nowMs: number, idleMs: number): void {
    for (const [key, terminating] of [...this.#terminating.entries()].reverse()) {
      const { first, graceEndMs, changedMs, finalizers, revision } = terminating;
      const isIdle = nowMs - Math.max(graceEndMs, changedMs) >= idleMs;
      if (!isIdle && nowMs - graceEndMs < BUSY_FACTOR * idleMs) continue;
      const since = `${targetName(first.target)} for ${seconds(nowMs - first.timeMs)}`;
      for (const { name, owner } of finalizers) {
        findings.report(`${key}\0${name}`, {
          kind: 'stuck-finalizer',
          message: `The finalizer ${name} of ${clientName(owner)} has blocked the deletion of ${since}.`,
          clients: [owner],
          ...first.target,
          field: 'metadata.finalizers',
          count: 1,
          timeMs: nowMs,
          evidence: [
            evidenceLine(first.timeMs, `${first.action} by ${clientName(first.client)}`),
            evidenceLine(changedMs, `the last change, at revision ${revision}`),
          ],
        });
      }
    }
  }
}

function finalizersOf(object: KubernetesObject | undefined): readonly string[] {
  return textsAt(object, 'metadata', 'finalizers')
    .filter((name) => !BUILTIN.test(name))
    .slice(0, FINALIZERS_PER_OBJECT_MAX)
    .map((name) => clipped(name));
}

/** Searches the bytes, which spares most writes a parse. */
function mayHaveFinalizers(stored: StoredObject | undefined): boolean {
  if (stored === undefined) return false;
  const { buffer, byteOffset, length } = stored.json;
  return Buffer.from(buffer, byteOffset, length).includes(FINALIZERS);
}
