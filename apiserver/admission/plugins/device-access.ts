/**
 * The rules of ResourceClaims that depend on the namespace or the user. Kubernetes applies them
 * during validation (pkg/registry/resource/utils.go), so a violation is a 422.
 */
import {
  refusalText,
  type AuthorizationAttributes,
  type Authorizer,
  type UserInfo,
} from '../../auth';
import { forbiddenField, type FieldError } from '../../machinery/field-error';
import { isTrueAt, listAt, textAt, valueAt } from '../../machinery/fields';
import { canonicalJson, sameJson } from '../../machinery/json';
import type { Json } from '../../machinery/object';
import { forbidden, invalid } from '../../machinery/status';
import type { Storage } from '../../storage';
import type { AdmissionParts } from '../parts';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';

const ADMIN_LABEL = 'resource.kubernetes.io/admin-access';

/** Guards admin access to devices, allocations, and the status that each driver reports. */
export function deviceAccess(
  namespaces: Storage,
  { authorizer, gates }: Pick<AdmissionParts, 'authorizer' | 'gates'>,
): AdmissionPlugin {
  return {
    name: 'DeviceAccess',
    resources: ['resourceclaims.resource.k8s.io', 'resourceclaimtemplates.resource.k8s.io'],
    async validate(write) {
      const errors = await adminAccessErrors(write, namespaces);
      if (
        write.subresource === 'status' &&
        gates.isEnabled('DRAResourceClaimGranularStatusAuthorization')
      ) {
        errors.push(...(await bindingErrors(write, authorizer)));
        errors.push(...(await driverErrors(write, authorizer)));
      }
      const causes = errors.map((error) => ({ ...error }));
      if (causes.length > 0) throw invalid(write.kind, write.name, causes);
    },
  };
}

/** The field with which a write first asks for admin access. */
function adminAccessField({
  operation,
  object,
  oldObject,
}: AdmissionAttributes): string | undefined {
  if (operation === 'create') {
    const spec = valueAt(object, 'spec', 'spec') ?? valueAt(object, 'spec');
    const index = listAt(spec, 'devices', 'requests').findIndex((request) =>
      isTrueAt(request, 'exactly', 'adminAccess'),
    );
    return index === -1 ? undefined : `spec.devices.requests[${index}].adminAccess`;
  }
  const indexIn = (claim: Json | undefined): number =>
    listAt(claim, 'status', 'allocation', 'devices', 'results').findIndex((result) =>
      isTrueAt(result, 'adminAccess'),
    );
  if (indexIn(object) === -1 || indexIn(oldObject) !== -1) return undefined;
  return `status.allocation.devices.results[${indexIn(object)}].adminAccess`;
}

async function adminAccessErrors(
  write: AdmissionAttributes,
  namespaces: Storage,
): Promise<FieldError[]> {
  const field = adminAccessField(write);
  if (field === undefined) return [];
  const namespace = await namespaces.get(write.namespace, { kind: 'consistent' });
  if (namespace?.object.metadata.labels?.[ADMIN_LABEL] === 'true') return [];
  const label = `the \`${ADMIN_LABEL}: true\` label on the containing namespace`;
  return [forbiddenField(field, `admin access to devices requires ${label}`)];
}

/** A permission on a subresource that exists for authorization only; any of the verbs will do. */
interface Permission {
  readonly verbs: readonly string[];
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
}

/** Why the user lacks a permission; undefined if the user has it. */
async function denialOf(
  { user, resource }: AdmissionAttributes,
  { verbs, ...scope }: Permission,
  authorizer: Authorizer,
): Promise<string | undefined> {
  let denial: string | undefined;
  for (const verb of verbs) {
    const attributes: AuthorizationAttributes = {
      user,
      verb,
      target: { kind: 'resource', ...resource, ...scope },
    };
    const { isAllowed, reason } = await authorizer.authorize(attributes);
    if (isAllowed) return undefined;
    denial ??= forbidden(resource, scope.name, refusalText(attributes, reason)).message;
  }
  return denial;
}

async function bindingErrors(
  write: AdmissionAttributes,
  authorizer: Authorizer,
): Promise<FieldError[]> {
  const { object, oldObject, verb = 'update' } = write;
  const isSame = (field: string): boolean =>
    sameJson(valueAt(object, 'status', field), valueAt(oldObject, 'status', field));
  if (isSame('allocation') && isSame('reservedFor')) return [];
  const permission = { verbs: [verb], subresource: 'binding', namespace: '', name: '' };
  const denial = await denialOf(write, permission, authorizer);
  if (denial === undefined) return [];
  const needed = `resource="resourceclaims/binding", verb="${verb}" permission`;
  const detail = `changing status.allocation or status.reservedFor requires ${needed}: ${denial}`;
  return [forbiddenField('status.allocation', detail)];
}

async function driverErrors(
  write: AdmissionAttributes,
  authorizer: Authorizer,
): Promise<FieldError[]> {
  const { object, oldObject, user, namespace, verb = 'update' } = write;
  const allocation = valueAt(object, 'status', 'allocation');
  if (allocation === undefined) return [];
  const verbs = [`arbitrary-node:${verb}`];
  if (isOnAllocatedNode(user, allocation)) verbs.unshift(`associated-node:${verb}`);
  const needed = `resource="resourceclaims/driver", verb="[${verbs.join(' ')}]" permission`;
  const drivers = new Set([
    ...changedDrivers(object, oldObject),
    ...changedDrivers(oldObject, object),
  ]);
  const errors: FieldError[] = [];
  for (const name of [...drivers].sort()) {
    const denial = await denialOf(
      write,
      { verbs, subresource: 'driver', namespace, name },
      authorizer,
    );
    if (denial === undefined) continue;
    errors.push(
      forbiddenField('status.devices', `changing status.devices requires ${needed}: ${denial}`),
    );
  }
  return errors;
}

/** The drivers of the device statuses that one claim has and the other does not. */
function changedDrivers(claim: Json | undefined, other: Json | undefined): readonly string[] {
  const known = new Set(listAt(other, 'status', 'devices').map(canonicalJson));
  return listAt(claim, 'status', 'devices')
    .filter((device) => !known.has(canonicalJson(device)))
    .map((device) => textAt(device, 'driver'));
}

/** Whether a service account's token is bound to the one node that an allocation selects. */
function isOnAllocatedNode(user: UserInfo, allocation: Json): boolean {
  const values = user.extra['authentication.kubernetes.io/node-name'] ?? [];
  if (!user.name.startsWith('system:serviceaccount:') || values.length !== 1) return false;
  const term = { matchFields: [{ key: 'metadata.name', operator: 'In', values }] };
  return sameJson(valueAt(allocation, 'nodeSelector', 'nodeSelectorTerms'), [term]);
}
