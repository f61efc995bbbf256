/**
 * Charges a write's usage to the quotas of its namespace, or rejects it (K74). The charge is a
 * separate conditional write, so that several API servers cannot together exceed a quota. If the
 * object is then not stored, the quota controller's recalculation corrects the usage. As in
 * Kubernetes, a quota applies once its usage has first been calculated.
 */
import type { Clock } from '../../../base/ports/clock';
import { amountsAt, amountsJson, differenceOf, sumOf, type Amounts } from '../../machinery/amounts';
import { objectAt } from '../../machinery/fields';
import { groupResourceName, isEventResource, type KubernetesObject } from '../../machinery/object';
import { formatQuantity } from '../../machinery/quantity';
import type { Storage } from '../../storage';
import { isInScope, unsaidAmounts, usageOf, usersOf } from '../limits';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { findAll } from './lookup';
import { refusal } from './refusal';

/** The quota storage and the clock that the plugin uses. */
export interface ResourceQuotaParts {
  readonly quotas: Pick<Storage, 'list' | 'guaranteedUpdate'>;
  readonly clock: Clock;
  /** Whether a claim's status is charged even beyond the limit; by default it is rejected. */
  readonly admitsStatus?: boolean;
  /** Whether a pod's own resources excuse its containers only from stating those. */
  readonly checksBesidePodLevel?: boolean;
}

/** A write with its new object. */
type Write = AdmissionAttributes & { readonly object: KubernetesObject };

/** The subresources whose writes can raise an object's usage or change its scope. */
const CHARGED: ReadonlySet<string> = new Set(['pods/resize', 'persistentvolumeclaims/status']);

/** The resources of a namespace whose objects are never stored, and so are never counted. */
const NOT_STORED: ReadonlySet<string> = new Set([
  'bindings',
  'localsubjectaccessreviews.authorization.k8s.io',
]);

const EVALUATED_ON_UPDATE: ReadonlySet<string> = new Set([
  'services',
  'persistentvolumeclaims',
  'resourceclaims.resource.k8s.io',
]);

/** Aborts the store's retry loop when there is nothing to write. */
class NothingToCharge extends Error {}

export class ResourceQuota implements AdmissionPlugin {
  readonly name = 'ResourceQuota';
  readonly #parts: ResourceQuotaParts;

  constructor(parts: ResourceQuotaParts) {
    this.#parts = parts;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const { object, namespace, resource, subresource } = attributes;
    if (object === undefined || namespace === '' || isEventResource(resource)) return;
    if (NOT_STORED.has(groupResourceName(resource))) return;
    if (subresource !== '' && !CHARGED.has(`${groupResourceName(resource)}/${subresource}`)) return;
    const all = await findAll(this.#parts.quotas, namespace);
    const quotas = all.filter((quota) => isInScope(quota, resource, object));
    // A write that a later quota rejects must not stay charged to an earlier one.
    for (const quota of quotas.length > 1 ? quotas : []) {
      await this.#charge(quota, { ...attributes, object, isDryRun: true });
    }
    for (const quota of quotas) await this.#charge(quota, { ...attributes, object });
  }

  async #charge(quota: KubernetesObject, write: Write): Promise<void> {
    const { metadata } = quota;
    const { quotas, clock, admitsStatus = false, checksBesidePodLevel = false } = this.#parts;
    const isLimited = !admitsStatus || write.subresource !== 'status';
    const asked = askedBy(write, quota, clock.wallMs());
    try {
      await quotas.guaranteedUpdate(
        `${write.namespace}/${metadata.name ?? ''}`,
        { uid: metadata.uid, resourceVersion: undefined },
        (current) => {
          const charged =
            current &&
            chargedQuota(current.object, asked, write, { isLimited, checksBesidePodLevel });
          if (charged === undefined) return Promise.reject(new NothingToCharge());
          return Promise.resolve({ object: charged });
        },
        { dryRun: write.isDryRun },
      );
    } catch (error) {
      if (!(error instanceof NothingToCharge)) throw error;
    }
  }
}

/** The usage that a write adds: all of it, if the object has just entered the quota's scope. */
function askedBy(
  { resource, object, oldObject }: Write,
  quota: KubernetesObject,
  nowMs: number,
): Amounts {
  const usage = usageOf(resource, object, nowMs);
  if (oldObject === undefined || !isInScope(quota, resource, oldObject)) return usage;
  const more = differenceOf(usage, usageOf(resource, oldObject, nowMs));
  return new Map([...more].filter(([, { nanos }]) => nanos > 0n));
}

/** Whether Kubernetes needs a quota's usage for this write, even if the write adds none. */
function isEvaluated({ operation, resource, subresource }: Write): boolean {
  if (subresource !== '') return true;
  const name = groupResourceName(resource);
  return operation === 'create' || EVALUATED_ON_UPDATE.has(name);
}

/** The quota with the usage added; undefined if it limits none of those resources. */
function chargedQuota(
  quota: KubernetesObject,
  asked: Amounts,
  write: Write,
  {
    isLimited,
    checksBesidePodLevel,
  }: { readonly isLimited: boolean; readonly checksBesidePodLevel: boolean },
): KubernetesObject | undefined {
  const name = quota.metadata.name ?? '';
  const limited = amountsAt(quota, 'status', 'hard');
  const resource = groupResourceName(write.resource);
  const hasPodLevel = Object.keys(objectAt(write.object, 'spec', 'resources')).length > 0;
  if (resource === 'pods' && isEvaluated(write) && (checksBesidePodLevel || !hasPodLevel)) {
    const unsaid = unsaidAmounts([...limited.keys()], write.object);
    if (unsaid !== '') throw refusal(write, `failed quota: ${name}: must specify ${unsaid}`);
  }
  const more = new Map([...asked].filter(([each, { nanos }]) => nanos > 0n && limited.has(each)));
  const before = amountsAt(quota, 'status', 'used');
  const names = [...limited.keys()].filter((each) => usersOf(each) === resource).sort();
  const needed = isEvaluated(write) ? names : [];
  if ([...more.keys(), ...needed].some((each) => !before.has(each))) {
    throw refusal(write, `status unknown for quota: ${name}, resources: ${names.join()}`);
  }
  if (more.size === 0) return undefined;
  const used = sumOf([before, more]);
  const exceeded = [...more.keys()]
    .filter((each) => (used.get(each)?.nanos ?? 0n) > (limited.get(each)?.nanos ?? 0n))
    .sort();
  if (exceeded.length === 0 || !isLimited) {
    return { ...quota, status: { ...objectAt(quota, 'status'), used: amountsJson(used) } };
  }
  const text = (amounts: Amounts): string =>
    exceeded
      .flatMap((each) => {
        const amount = amounts.get(each);
        return amount === undefined ? [] : [`${each}=${formatQuantity(amount)}`];
      })
      .join(',');
  const figures = `requested: ${text(more)}, used: ${text(before)}, limited: ${text(limited)}`;
  throw refusal(write, `exceeded quota: ${name}, ${figures}`);
}
