/**
 * Checks the resource names of an EncryptionConfiguration. A name that can never match would leave
 * data in plain text without notice, so it is an error.
 */
import type { ConfigField } from '../machinery/config-field';
import { invalidField } from '../machinery/field-error';

const UNSTORED = ['apiserveripinfo', 'serviceipallocations', 'servicenodeportallocations'];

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

/** Whether a name matches no built-in resource, and no CRD can have it, whose group has a dot. */
export function isUnknownResource(
  name: string,
  builtins: readonly { readonly group: string; readonly resource: string }[],
): boolean {
  const group = groupOf(name);
  if (group === '*' || group.includes('.')) return false;
  const [resource] = name.split('.');
  return !builtins.some(
    (each) => each.group === group && (resource === '*' || resource === each.resource),
  );
}

function nameProblem(name: string): string | undefined {
  if (name === '*.*') return undefined;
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
