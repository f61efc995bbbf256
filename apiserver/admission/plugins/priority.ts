/**
 * Sets a pod's priority from its PriorityClass (K74), or else from the cluster's default class, or
 * to 0. Also enforces that there is at most one default.
 */
import { isTrueAt, numberAt, textAt, valueAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import type { Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find, findClasses } from './lookup';
import { withSpec } from './pods';
import { refusal } from './refusal';

const PREEMPT = 'PreemptLowerPriority';

export class Priority implements AdmissionPlugin {
  readonly name = 'Priority';
  readonly resources = ['pods', 'priorityclasses.scheduling.k8s.io'];
  readonly #classes: Pick<Storage, 'get' | 'list'>;

  constructor(priorityClasses: Pick<Storage, 'get' | 'list'>) {
    this.#classes = priorityClasses;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object: pod, oldObject, resource, subresource } = attributes;
    if (pod === undefined || resource.resource !== 'pods' || subresource !== '') return pod;
    return oldObject === undefined ? this.#resolve(attributes, pod) : keepPriority(pod, oldObject);
  }

  async #resolve(
    attributes: AdmissionAttributes,
    pod: KubernetesObject,
  ): Promise<KubernetesObject> {
    const asked = textAt(pod, 'spec', 'priorityClassName');
    const found = asked === '' ? await this.#default() : await find(this.#classes, asked);
    if (asked !== '' && found === undefined) {
      throw refusal(attributes, `no PriorityClass with name ${asked} was found`);
    }
    const priority = numberAt(found, 'value') ?? 0;
    const preemptionPolicy = textAt(found, 'preemptionPolicy') || PREEMPT;
    checkGiven(
      attributes,
      'integer value of priority',
      numberAt(pod, 'spec', 'priority'),
      priority,
    );
    const givenPolicy = valueAt(pod, 'spec', 'preemptionPolicy');
    if (typeof givenPolicy === 'string') {
      checkGiven(attributes, 'string value of PreemptionPolicy', givenPolicy, preemptionPolicy);
    }
    const className = found?.metadata.name;
    return withSpec(pod, {
      priority,
      preemptionPolicy,
      ...(className === undefined ? {} : { priorityClassName: className }),
    });
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { resource, object, name } = attributes;
    if (resource.resource !== 'priorityclasses' || !isTrueAt(object, 'globalDefault')) return;
    const other = (await this.#default())?.metadata.name;
    if (other === undefined || other === name) return;
    const text = `PriorityClass ${other} is already marked as default. Only one default can exist`;
    throw refusal(attributes, text);
  }

  /** Concurrent creates can leave two defaults; the lower value wins. */
  async #default(): Promise<KubernetesObject | undefined> {
    const classes = await findClasses(this.#classes);
    const defaults = classes.filter((each) => isTrueAt(each, 'globalDefault'));
    return defaults.sort((a, b) => (numberAt(a, 'value') ?? 0) - (numberAt(b, 'value') ?? 0))[0];
  }
}

/** An update may leave out what this plugin filled in, as a replace from a manifest does. */
function keepPriority(pod: KubernetesObject, old: KubernetesObject): KubernetesObject {
  let kept = pod;
  for (const field of ['priority', 'preemptionPolicy']) {
    const value = valueAt(old, 'spec', field);
    if (value === undefined || valueAt(pod, 'spec', field) !== undefined) continue;
    kept = withSpec(kept, { [field]: value });
  }
  return kept;
}

function checkGiven(
  attributes: AdmissionAttributes,
  what: string,
  given: string | number | undefined,
  computed: string | number,
): void {
  if (given === undefined || given === computed) return;
  throw refusal(
    attributes,
    `the ${what} (${String(given)}) must not be provided in pod spec; priority admission ` +
      `controller computed ${String(computed)} from the given PriorityClass name`,
  );
}
