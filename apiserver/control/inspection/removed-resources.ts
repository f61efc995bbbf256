/** Finds the resources of deleted CRDs in the revision log: their objects still have a history. */
import { prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import type { Revision } from '../../../store/index';
import { textAt, textsAt } from '../../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../../machinery/object';
import { isApiError, serviceUnavailable } from '../../machinery/status';
import { tryDecodePair, type KvResource } from '../../storage';
import type { NamedResource } from '../resource-names';
import { consume, retainedRange } from './revisions';

/** What a CRD defined before `revision` deleted it. */
export interface RemovedResource extends Omit<NamedResource, 'version' | 'subresources'> {
  readonly keySegment: string;
  readonly revision: number;
}

/** Scans each revision once. A CRD goes after its objects, so it is retained as long as they. */
export class RemovedResources {
  readonly #definitions: KvResource;
  readonly #byName = new Map<string, RemovedResource>();
  #scanned = 0;

  /** `definitions` is where the CRDs are stored. */
  constructor(definitions: KvResource) {
    this.#definitions = definitions;
  }

  /** The CRDs deleted since the last compaction, latest first. One may be defined again. */
  async all(signal: AbortSignal): Promise<readonly RemovedResource[]> {
    const { compacted, current } = await retainedRange(this.#definitions.kv);
    const after = Math.max(this.#scanned, compacted);
    if (after < current) await this.#scan(after, current, signal);
    for (const [name, { revision }] of this.#byName) {
      if (revision <= compacted) this.#byName.delete(name);
    }
    return [...this.#byName.values()].sort((a, b) => b.revision - a.revision);
  }

  async #scan(after: number, current: number, signal: AbortSignal): Promise<void> {
    const { kv, keys } = this.#definitions;
    const start = utf8(keys.prefix);
    const options = { startRevision: (after + 1) as Revision, noPuts: true, signal };
    let through = after;
    await consume(kv.watch({ start, end: prefixRangeEnd(start) }, options), (batch) => {
      if (batch.kind === 'progress') through = batch.revision;
      for (const { keyValue, previous } of batch.kind === 'events' ? batch.events : []) {
        const definition = previous && tryDecodePair(this.#definitions, previous);
        if (definition === undefined || isApiError(definition)) continue;
        const removed = resourceOf(definition.parsed, keyValue.modRevision);
        this.#byName.set(groupResourceName(removed), removed);
      }
      return through < current;
    });
    if (through < current) throw serviceUnavailable('the request was cancelled');
    this.#scanned = Math.max(this.#scanned, through);
  }
}

function resourceOf(definition: KubernetesObject, revision: number): RemovedResource {
  const group = textAt(definition, 'spec', 'group');
  const resource = textAt(definition, 'spec', 'names', 'plural');
  return {
    group,
    resource,
    kind: textAt(definition, 'spec', 'names', 'kind'),
    singular: textAt(definition, 'spec', 'names', 'singular'),
    shortNames: textsAt(definition, 'spec', 'names', 'shortNames'),
    isNamespaced: textAt(definition, 'spec', 'scope') === 'Namespaced',
    keySegment: `${group}/${resource}`,
    revision,
  };
}
