/**
 * Checks the resource names of an EncryptionConfiguration. A name that can never match is an
 * error if it leaves data in plain text.
 */
import { isTypoOf } from '../../base/arguments/typos';
import type { ConfigField } from '../machinery/config-field';
import { invalidField } from '../machinery/field-error';
import { groupResourceName, type GroupResource } from '../machinery/object';

/** A built-in resource of any Kubernetes version. */
export interface Builtin extends GroupResource {
  readonly kind: string;
}

const UNSTORED = ['apiserveripinfo', 'serviceipallocations', 'servicenodeportallocations'];
/** Subresources whose requests may have secrets, but write nothing. */
const UNSTORED_SUBRESOURCE = /^(serviceaccounts\/token|pods\/(attach|exec|log|portforward|proxy))$/;

/** Returns the wildcards that cover a name: `*.apps` and `*.*` for `deployments.apps`. */
export function wildcardsOf(name: string): readonly string[] {
  return [`*.${groupOf(name)}`, '*.*'];
}

/** Returns a name as it is matched: `secrets.` is `secrets` in the core group. */
export function canonicalName(name: string): string {
  return name.replace(/^([^*.]+)\.$/, '$1');
}

/** Throws a `ConfigError` if the name is invalid, or hidden by a wildcard of an earlier entry. */
export function checkResourceName(field: ConfigField, earlier: readonly string[]): void {
  const name = field.text();
  const mask = wildcardsOf(name).find((wildcard) => earlier.includes(wildcard));
  const problem = mask === undefined ? nameProblem(name) : `is masked by earlier rule "${mask}"`;
  if (problem !== undefined) field.refuse(invalidField(field.path, name, problem));
}

/** Only `*.*` covers it. */
const ANY_RESOURCE: GroupResource = { group: '*', resource: '*' };

/** A name that matches nothing. */
export interface Misspelling {
  /** The resources that it stands for. None if they may not exist here. */
  readonly meant: readonly GroupResource[];
  readonly problem: string;
}

/**
 * Undefined for a built-in name, and for one that may be a custom resource's. A CRD's group has a
 * dot, and the CRD may come later, so such a name counts only as a near miss.
 */
export function misspellingOf(name: string, builtins: readonly Builtin[]): Misspelling | undefined {
  const nameOf = (each: Builtin): string =>
    name.startsWith('*.') ? `*.${each.group}` : groupResourceName(each);
  if (name === '*.*' || builtins.some((each) => nameOf(each) === name)) return undefined;
  if (UNSTORED_SUBRESOURCE.test(name)) {
    return { meant: [], problem: `"${name}" stores nothing that could be encrypted. Remove it.` };
  }
  const mayBeCustom = groupOf(name).includes('.');
  const [resource = ''] = name.split('.');
  const isInOtherGroup = (each: Builtin): boolean =>
    name.startsWith('*.')
      ? isTypoOf(groupOf(name), each.group)
      : isNearMiss(groupResourceName({ resource, group: each.group }), each);
  const first =
    builtins.find((each) => isNearMiss(name, each)) ??
    (mayBeCustom ? undefined : builtins.find(isInOtherGroup));
  if (first === undefined && mayBeCustom) return undefined;
  const problem = `"${name}" matches no resource, so it would encrypt nothing.`;
  if (first !== undefined) {
    const meant = builtins.filter((each) => nameOf(each) === nameOf(first));
    return { meant, problem: `${problem} Did you mean "${nameOf(first)}"?` };
  }
  // A name without a group is a short name, or lacks its CRD's group. One with a group, such as
  // `podsecuritypolicies.policy`, may be of another version of Kubernetes.
  const meant = name.includes('.') ? [] : [ANY_RESOURCE];
  return { meant, problem: `${problem} Correct or remove it.` };
}

/** Whether a name such as `secret` or `*.rbac`, which is not built in, stands for this resource. */
export function isNearMiss(name: string, builtin: Builtin): boolean {
  const [resource = ''] = name.split('.');
  // kubectl takes a version before the group.
  const group = groupOf(name).replace(/^v\d+((alpha|beta)\d+)?\./, '');
  const isSameResource =
    resource === '*' || [builtin.resource, builtin.kind.toLowerCase()].includes(resource);
  const isSameGroup = [builtin.group || 'core', builtin.group].includes(group);
  if (isSameGroup) return isSameResource || isTypoOf(resource, builtin.resource);
  if (builtin.group.startsWith(`${group}.`)) return isSameResource;
  // Other projects have groups such as `networking.x-k8s.io`, one edit from a built-in one.
  if (!isSameResource || (resource === '*' && !group.endsWith('.k8s.io'))) return false;
  const withoutMiddle = builtin.group.replace(/\..*\.k8s\.io$/, '.k8s.io');
  return (
    group === withoutMiddle || (!group.endsWith('.x-k8s.io') && isTypoOf(group, builtin.group))
  );
}

function nameProblem(name: string): string | undefined {
  if (name === '*.*' || UNSTORED_SUBRESOURCE.test(name)) return undefined;
  if (name === '*') return "use '*.' for the core API group, or '*.*' for all resources";
  if (UNSTORED.includes(name)) return 'only resources of the REST API can be encrypted';
  const group = groupOf(name);
  if (group === '*') return 'a resource cannot be named across groups';
  if (group === 'events.k8s.io') return "these objects are stored as 'events'; use that name";
  if (group === 'extensions') return "the 'extensions' group no longer exists";
  if (/^(\*|[a-z\d-]+)(\.[a-z\d.-]*)?$/.test(name)) return undefined;
  return "must be one plural name in lower case, such as 'secrets' or 'deployments.apps'";
}

function groupOf(name: string): string {
  return name.split('.').slice(1).join('.');
}
