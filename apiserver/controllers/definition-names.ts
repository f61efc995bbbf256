/**
 * Accepts the names of CRDs and establishes them (K89). Only this controller decides, on one API
 * server at a time, so two CRDs never get the same name, whichever servers created them.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import {
  conformanceOf,
  readNames,
  withConformance,
  withNamesJudged,
  type DefinitionCondition,
  type ResourceNames,
} from '../crd/schema';
import type { Loopback } from '../loopback';
import { objectAt, textAt } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import type { KubernetesObject } from '../machinery/object';
import { formatTime } from '../machinery/time';
import { conversionCaErrors, isDefinitionResource, type ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { WorkQueue } from './framework';

/** Dependencies of the `definition-names` controller. */
export interface DefinitionNamesOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
}

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

/** The `definition-names` controller. */
export class DefinitionNames implements Controller {
  readonly #client: Loopback;
  readonly #clock: Clock;
  readonly #queue: WorkQueue;
  /** Without their schemas, which can be large. */
  readonly #definitions = new Map<string, KubernetesObject>();
  /** By name: the conditions that were computed while the schemas were at hand. */
  readonly #conformance = new Map<string, readonly DefinitionCondition[]>();
  /** Accepted names by uid: the next CRD may be processed before the watch reports them. */
  readonly #accepted = new Map<string, ResourceNames>();

  constructor({ client, clock, logger }: DefinitionNamesOptions) {
    this.#client = client;
    this.#clock = clock;
    const work = (name: string, signal: AbortSignal): Promise<void> => this.#judge(name, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: 1, work });
  }

  concerns(resource: ResourceDefinition): boolean {
    return isDefinitionResource(resource);
  }

  changed(_resource: ResourceDefinition, definition: KubernetesObject): void {
    const { name = '', uid = '' } = definition.metadata;
    const { metadata, status } = definition;
    const spec = objectAt(definition, 'spec');
    const { group, names, conversion } = spec;
    const summary = { metadata, spec: { group, names, conversion }, status: status ?? {} };
    this.#definitions.set(name, summary);
    this.#conformance.set(name, conformanceOf(definition));
    if (!this.#accepted.has(uid)) this.#accepted.set(uid, acceptedNames(definition));
    this.#queue.add(name);
  }

  deleted(_resource: ResourceDefinition, { metadata }: KubernetesObject): void {
    const { name = '', uid = '' } = metadata;
    if (this.#definitions.get(name)?.metadata.uid === uid) {
      this.#definitions.delete(name);
      this.#conformance.delete(name);
    }
    this.#accepted.delete(uid);
    // Other CRDs may be waiting for its names.
    for (const other of this.#definitions.keys()) this.#queue.add(other);
  }

  listed(resource: ResourceDefinition, uids: ReadonlySet<string>): void {
    for (const definition of [...this.#definitions.values()]) {
      if (!uids.has(definition.metadata.uid ?? '')) this.deleted(resource, definition);
    }
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #judge(name: string, signal: AbortSignal): Promise<void> {
    const definition = this.#definitions.get(name);
    if (definition === undefined) return;
    const { uid = '', resourceVersion = '' } = definition.metadata;
    const group = textAt(definition, 'spec', 'group');
    const taken = [...this.#definitions.values()]
      .filter((other) => other !== definition && textAt(other, 'spec', 'group') === group)
      .map((other) => this.#accepted.get(other.metadata.uid ?? '') ?? acceptedNames(other));
    const now = formatTime(this.#clock.wallMs());
    const hasInvalidCaBundle = conversionCaErrors(definition).length > 0;
    const named = withNamesJudged(definition, taken, now, { hasInvalidCaBundle });
    const judged = withConformance(named, this.#conformance.get(name) ?? [], now);
    if (judged === definition) return;
    const { acceptedNames: names, conditions } = objectAt(judged, 'status');
    const body = { metadata: { resourceVersion }, status: { acceptedNames: names, conditions } };
    const path = `${DEFINITIONS}/${name}/status`;
    await this.#client.send({ method: 'PATCH', path, body, signal });
    const before = this.#accepted.get(uid);
    this.#accepted.set(uid, acceptedNames(judged));
    const isNameFree =
      before !== undefined && !sameJson({ ...before }, { ...acceptedNames(judged) });
    if (isNameFree) for (const other of this.#waiting(group)) this.#queue.add(other);
  }

  /** The CRDs of a group whose names are not all accepted. */
  #waiting(group: string): readonly string[] {
    const isWaiting = (each: KubernetesObject): boolean =>
      textAt(each, 'spec', 'group') === group &&
      !sameJson(objectAt(each, 'spec', 'names'), objectAt(each, 'status', 'acceptedNames'));
    return [...this.#definitions].filter(([, each]) => isWaiting(each)).map(([name]) => name);
  }
}

function acceptedNames(definition: KubernetesObject): ResourceNames {
  return readNames(objectAt(definition, 'status', 'acceptedNames'));
}
