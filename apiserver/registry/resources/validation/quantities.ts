/**
 * Resource names and quantities (k8s: core/validation, core/helper). Unqualified names are a small
 * set that Kubernetes defines; all others have a domain.
 */
import { forbiddenField, invalidField, requiredField } from '../../../machinery/field-error';
import { objectAt, textAt } from '../../../machinery/fields';
import { labelKeyProblems } from '../../../machinery/name-validation';
import type { Json, JsonObject } from '../../../machinery/object';
import { formatQuantity, parseQuantity } from '../../../machinery/quantity';
import { all, eachEntry, object, type Check, type FieldErrors } from './check';

/** The size of a valid quantity, in billionths. */
export function amountOf(quantity: Json | undefined): bigint {
  return parseQuantity(textAt(quantity))?.nanos ?? 0n;
}

const containerResources: readonly string[] = ['cpu', 'ephemeral-storage', 'memory'];

const countedResources: readonly string[] = [
  'configmaps',
  'persistentvolumeclaims',
  'pods',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services',
  'services.loadbalancers',
  'services.nodeports',
];

const quotaResources: readonly string[] = [
  ...containerResources,
  ...containerResources.flatMap((name) => [`requests.${name}`, `limits.${name}`]),
  'requests.storage',
  ...countedResources,
];

/** Whether a resource is huge pages of some size. */
export function isHugePages(name: string): boolean {
  return name.startsWith('hugepages-');
}

/** Whether Kubernetes itself defines a resource. */
export function isNative(name: string): boolean {
  return !name.includes('/') || name.includes('kubernetes.io/');
}

/** Whether a name is that of an extended resource, such as `example.com/gpu`. */
export function isExtended(name: string): boolean {
  if (isNative(name) || name.startsWith('requests.')) return false;
  return labelKeyProblems(`requests.${name}`).length === 0;
}

/** Validates the name of a resource; `at` is the path of its map entry. */
export type ResourceNameCheck = (name: string, at: string) => FieldErrors;

/** A name that any list of resources may have. */
export const resourceName: ResourceNameCheck = (name, at) => {
  if (containerResources.includes(name)) return [];
  const problems = labelKeyProblems(name);
  if (problems.length > 0) return problems.map((problem) => invalidField(at, name, problem));
  const isStandard =
    name === 'storage' || quotaResources.includes(name) || /^(requests\.)?hugepages-/.test(name);
  if (name.includes('/') || isStandard) return [];
  return [invalidField(at, name, 'must be a standard resource type or fully qualified')];
};

/** A resource name that a container may request. */
export const containerResourceName: ResourceNameCheck = (name, at) => {
  const errors = [...resourceName(name, at)];
  if (!name.includes('/')) {
    if (!containerResources.includes(name) && !isHugePages(name)) {
      errors.push(invalidField(at, name, 'must be a standard resource for containers'));
    }
  } else if (!isNative(name) && !isExtended(name)) {
    errors.push(invalidField(at, name, "doesn't follow extended resource name standard"));
  }
  return errors;
};

/** A name that a quota may limit. */
export const quotaResourceName: ResourceNameCheck = (name, at) => {
  const errors = [...resourceName(name, at)];
  const isStandard = quotaResources.includes(name) || /^(requests\.)?hugepages-/.test(name);
  if (!name.includes('/') && !isStandard) {
    errors.push(invalidField(at, name, 'must be a standard resource for quota'));
  }
  return errors;
};

/** An amount that is not negative, and is an integer for countable resources. */
export function amountErrors(name: string, quantity: Json, at: string): FieldErrors {
  const amount = amountOf(quantity);
  if (amount < 0n) return [invalidField(at, quantity, 'must be greater than or equal to 0')];
  const isCounted = countedResources.includes(name) || isExtended(name);
  const isWhole = amount % 1_000_000_000n === 0n;
  return isCounted && !isWhole ? [invalidField(at, quantity, 'must be an integer')] : [];
}

export const notNegative: Check = (value, at) =>
  amountOf(value) < 0n ? [invalidField(at, value, 'must be greater than or equal to 0')] : [];

/** A map of amounts by resource. */
export function resourceList(checkName: ResourceNameCheck): Check {
  return eachEntry((name, quantity, at) => [
    ...checkName(name, at),
    ...amountErrors(name, quantity, at),
  ]);
}

/** The amount must be a multiple of the page size in the resource's name. */
function hugePagesErrors(name: string, quantity: Json, at: string): FieldErrors {
  if (!isHugePages(name)) return [];
  const page = amountOf(name.slice('hugepages-'.length));
  if (page > 0n && page % 1_000_000_000n === 0n && amountOf(quantity) % page === 0n) return [];
  const detail = `${textAt(quantity)} is not positive integer multiple of ${name}`;
  return [invalidField(at, quantity, detail)];
}

/** Validates `{limits, requests}`, after defaulting (K88). No request may exceed its limit. */
export function resourceRequirements(checkName: ResourceNameCheck): Check {
  const list = all(resourceList(checkName), eachEntry(hugePagesErrors));
  return object((resources, at) => [
    ...list(resources['limits'], `${at}.limits`),
    ...list(resources['requests'], `${at}.requests`),
    ...requestErrors(resources, at),
    ...loneHugePagesErrors(resources, at),
  ]);
}

function requestErrors(resources: JsonObject, at: string): FieldErrors {
  const limits = objectAt(resources, 'limits');
  return Object.entries(objectAt(resources, 'requests')).flatMap(([name, request]) => {
    const mayOvercommit = isNative(name) && !isHugePages(name);
    const limit = limits[name];
    if (limit === undefined) {
      const detail = 'Limit must be set for non overcommitable resources';
      return mayOvercommit ? [] : [requiredField(`${at}.limits`, detail)];
    }
    const asked = amountOf(request);
    const most = amountOf(limit);
    if (asked === most || (mayOvercommit && asked < most)) return [];
    const relation = mayOvercommit ? 'less than or equal to' : 'equal to';
    const detail = `must be ${relation} ${name} limit of ${canonical(limit)}`;
    return [invalidField(`${at}.requests`, request, detail)];
  });
}

function canonical(quantity: Json): string {
  const parsed = parseQuantity(textAt(quantity));
  return parsed === undefined ? textAt(quantity) : formatQuantity(parsed);
}

function loneHugePagesErrors(resources: JsonObject, at: string): FieldErrors {
  const names = ['limits', 'requests'].flatMap((each) => Object.keys(objectAt(resources, each)));
  const isAlone = !names.includes('cpu') && !names.includes('memory');
  if (!isAlone || !names.some(isHugePages)) return [];
  return [forbiddenField(at, 'HugePages require cpu or memory')];
}

/** Warns of an amount of bytes that is not whole, such as `100m` in place of `100M`. */
export function fractionalByteWarnings(quantity: Json | undefined, at: string): readonly string[] {
  if (typeof quantity !== 'string' || amountOf(quantity) % 1_000_000_000n === 0n) return [];
  return [`${at}: fractional byte value "${quantity}" is invalid, must be an integer`];
}
