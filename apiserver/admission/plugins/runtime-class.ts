/** Applies a RuntimeClass's overhead and scheduling constraints to the pods that name it (K74). */
import { amountsAt, type Amounts } from '../../machinery/amounts';
import { numberAt, objectAt, objectsAt, textAt, valueAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { isNewPod, withSpec } from './pods';
import { refusal } from './refusal';

const OTHER_OVERHEAD = "Pod's Overhead doesn't match RuntimeClass's defined Overhead";
const OWN_OVERHEAD = 'Pod Overhead set without corresponding RuntimeClass defined Overhead';

export class RuntimeClass implements AdmissionPlugin {
  readonly name = 'RuntimeClass';
  readonly resources = ['pods'];
  readonly #classes: Pick<Storage, 'get'>;

  constructor(runtimeClasses: Pick<Storage, 'get'>) {
    this.#classes = runtimeClasses;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object: pod } = attributes;
    if (pod === undefined || !isNewPod(attributes)) return pod;
    const name = valueAt(pod, 'spec', 'runtimeClassName');
    if (typeof name !== 'string') return pod;
    const refuse = (why: string): Error => refusal(attributes, `pod rejected: ${why}`);
    const asked = amountsAt(pod, 'spec', 'overhead');
    const found = await find(this.#classes, name);
    if (found === undefined) throw refuse(`RuntimeClass ${JSON.stringify(name)} not found`);
    const overhead = objectAt(found, 'overhead', 'podFixed');
    const costs = amountsAt(overhead);
    if (asked.size > 0 && costs.size > 0 && !isSame(asked, costs)) throw refuse(OTHER_OVERHEAD);
    return withSpec(pod, {
      ...(costs.size === 0 ? {} : { overhead }),
      ...placement(attributes, pod, objectAt(found, 'scheduling')),
    });
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object: pod } = attributes;
    if (!isNewPod(attributes) || amountsAt(pod, 'spec', 'overhead').size === 0) return;
    const found = await find(this.#classes, textAt(pod, 'spec', 'runtimeClassName'));
    if (amountsAt(found, 'overhead', 'podFixed').size > 0) return;
    throw refusal(attributes, `pod rejected: ${OWN_OVERHEAD}`);
  }
}

/** Merges the class's node selector and tolerations with the pod's. */
function placement(
  attributes: AdmissionAttributes,
  pod: KubernetesObject,
  scheduling: JsonObject,
): JsonObject {
  const wanted = objectAt(scheduling, 'nodeSelector');
  const own = objectAt(pod, 'spec', 'nodeSelector');
  for (const [key, value] of Object.entries(wanted)) {
    if (own[key] === undefined || own[key] === value) continue;
    const theirs = textAt(wanted, key);
    const ours = textAt(own, key);
    const why =
      `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${theirs}; ` +
      `pod.spec.nodeSelector[${key}] = ${ours}`;
    throw refusal(attributes, why);
  }
  const added = objectsAt(scheduling, 'tolerations');
  const tolerations = mergeTolerations(objectsAt(pod, 'spec', 'tolerations'), added);
  return {
    ...(Object.keys(wanted).length === 0 ? {} : { nodeSelector: { ...own, ...wanted } }),
    ...(added.length === 0 ? {} : { tolerations }),
  };
}

/** Joins two lists, without the tolerations that the other list covers. */
function mergeTolerations(
  own: readonly JsonObject[],
  added: readonly JsonObject[],
): readonly JsonObject[] {
  const isCoveredByOwn = coveredBy(own);
  const needed = added.filter((each) => !isCoveredByOwn(each));
  const isCovered = coveredBy(needed);
  return [...own.filter((each) => !isCovered(each)), ...needed];
}

/** Returns a test of whether one of these tolerates at least the same taints, for as long. */
function coveredBy(tolerations: readonly JsonObject[]): (narrow: JsonObject) => boolean {
  const longest = new Map<string, number>();
  for (const each of tolerations) {
    const term = JSON.stringify([textAt(each, 'key'), textAt(each, 'effect'), valueOf(each)]);
    longest.set(term, Math.max(secondsOf(each), longest.get(term) ?? -Infinity));
  }
  return (narrow) =>
    ['', textAt(narrow, 'key')].some((key) =>
      ['', textAt(narrow, 'effect')].some((effect) =>
        [null, valueOf(narrow)].some(
          (value) =>
            (longest.get(JSON.stringify([key, effect, value])) ?? -Infinity) >= secondsOf(narrow),
        ),
      ),
    );
}

/** Null if it tolerates any value. */
function valueOf(toleration: JsonObject): string | null {
  return toleration['operator'] === 'Exists' ? null : textAt(toleration, 'value');
}

function secondsOf(toleration: JsonObject): number {
  return numberAt(toleration, 'tolerationSeconds') ?? Infinity;
}

function isSame(one: Amounts, other: Amounts): boolean {
  return (
    one.size === other.size &&
    [...one].every(([name, { nanos }]) => other.get(name)?.nanos === nanos)
  );
}
