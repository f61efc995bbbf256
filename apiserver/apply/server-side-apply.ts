/** Server-side apply as a function of the stored object (K55). The caller does the I/O. */
import { ApiError } from '../machinery/status';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { conflictError } from './conflicts';
import { isNothing, operandOf } from './field-set';
import { KUBECTL, lastAppliedFields, withLastApplied } from './last-applied';
import {
  readManagedFields,
  writeManagedFields,
  type ManagedEntry,
  type Owner,
} from './managed-fields';
import type { OwnedKind, VersionForm } from './owned-kind';
import {
  applyConfiguration,
  trackUpdate,
  type ApplyResult,
  type OwnedWrite,
  type OwnerConflicts,
} from './ownership';

/** The configuration to apply, with its manager and version. */
export interface ApplyRequest {
  readonly kind: OwnedKind;
  readonly form: VersionForm;
  readonly owner: Owner;
  /** RFC 3339, whole seconds. */
  readonly now: string | undefined;
  /** As it was sent, checked with `configurationProblem`. */
  readonly configuration: JsonObject;
  readonly isForced: boolean;
}

/** k8s: the manager of the fields that existed before the first apply. */
const beforeFirstApply = 'before-first-apply';

/**
 * Returns the merged object with its new managedFields, in hub form and not yet decoded. `live` has
 * no uid if the object does not exist yet. Throws a 409 on conflict.
 */
export async function serverSideApply(
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<JsonObject> {
  const { form, owner, configuration, isForced } = request;
  const write: OwnedWrite = { ...request, entries: await ownersOf(request, live) };
  const applied = await applyConfiguration(write, form, { live, configuration, isForced });
  const outcome =
    applied.kind === 'conflict' && owner.manager === KUBECTL
      ? await appliedByKubectl(request, write, { live, conflicts: applied.conflicts })
      : applied;
  if (outcome.kind === 'conflict') throw conflictError(outcome.conflicts);
  const object =
    owner.manager === KUBECTL ? withLastApplied(outcome.object, configuration) : outcome.object;
  const managedFields = writeManagedFields(outcome.entries);
  return { ...object, metadata: { ...(object['metadata'] as JsonObject), managedFields } };
}

/** The entries before the apply. An untracked object gets one entry for all its fields. */
async function ownersOf(
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<readonly ManagedEntry[]> {
  const entries = readManagedFields(live.metadata['managedFields']);
  if ('invalid' in entries) {
    const message = `failed to decode managed fields: ${entries.invalid}`;
    throw new ApiError({ code: 500, reason: '', message });
  }
  if (entries.length > 0) return entries;
  const owner: Owner = { ...request.owner, manager: beforeFirstApply, operation: 'Update' };
  const write = { ...request, owner, entries: [] };
  return trackUpdate(write, { old: { metadata: {} }, now: live });
}

/** Ignores conflicts on fields that client-side `kubectl apply` set. */
async function appliedByKubectl(
  { form, owner, configuration }: ApplyRequest,
  write: OwnedWrite,
  {
    live,
    conflicts,
  }: { readonly live: KubernetesObject; readonly conflicts: readonly OwnerConflicts[] },
): Promise<ApplyResult> {
  const own = operandOf(lastAppliedFields(form.type, owner.apiVersion, await form.fromHub(live)));
  const others = conflicts
    .map((each) => ({ ...each, fields: own.takenFrom(each.fields) }))
    .filter(({ fields }) => !isNothing(fields));
  if (others.length > 0) return { kind: 'conflict', conflicts: others };
  return applyConfiguration(write, form, { live, configuration, isForced: true });
}
