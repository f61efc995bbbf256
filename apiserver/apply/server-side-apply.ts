/** One server-side apply as a function of the stored object (K55); all else is the caller's. */
import { ApiError } from '../machinery/status';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { conflictError } from './conflicts';
import { difference, isNothing } from './field-set';
import { KUBECTL, lastAppliedFields, withLastApplied } from './last-applied';
import {
  readManagedFields,
  writeManagedFields,
  type ManagedEntry,
  type Owner,
} from './managed-fields';
import { visibleEntries, type OwnedKind, type VersionForm } from './owned-kind';
import {
  applyConfiguration,
  trackUpdate,
  type ApplyOutcome,
  type OwnedWrite,
  type OwnerConflicts,
} from './ownership';

/** What is applied, by whom, in which version. */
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

/** k8s: who owns what was there before anybody applied. */
const beforeFirstApply = 'before-first-apply';

/**
 * The object with the configuration in it and its owners beside it, in hub form, not decoded.
 * `live` has no uid if there is no object yet. Throws the 409 of a conflict.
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
  if (outcome.kind === 'conflict') {
    const { shownAs } = request.kind;
    throw conflictError(
      outcome.conflicts.map((each) => ({ ...each, fields: shownAs ?? each.fields })),
    );
  }
  const object =
    owner.manager === KUBECTL ? withLastApplied(outcome.object, configuration) : outcome.object;
  const managedFields = writeManagedFields(outcome.entries);
  return { ...object, metadata: { ...(object['metadata'] as JsonObject), managedFields } };
}

/** The owners before the apply; an object that nobody ever owned gets one for all it has. */
async function ownersOf(
  request: ApplyRequest,
  live: KubernetesObject,
): Promise<readonly ManagedEntry[]> {
  const entries = readManagedFields(live.metadata['managedFields']);
  if ('invalid' in entries) {
    const message = `failed to decode managed fields: ${entries.invalid}`;
    throw new ApiError({ code: 500, reason: '', message });
  }
  if (visibleEntries(request.kind, entries).length > 0) return entries;
  const owner: Owner = { ...request.owner, manager: beforeFirstApply, operation: 'Update' };
  const write = { ...request, owner, entries: [] };
  const initial = await trackUpdate(write, { old: { metadata: {} }, now: live });
  return [...entries, ...visibleEntries(request.kind, initial)];
}

/** Conflicts about what `kubectl apply` itself set on the client's side are none. */
async function appliedByKubectl(
  { form, owner, configuration }: ApplyRequest,
  write: OwnedWrite,
  {
    live,
    conflicts,
  }: { readonly live: KubernetesObject; readonly conflicts: readonly OwnerConflicts[] },
): Promise<ApplyOutcome> {
  const own = lastAppliedFields(form.type, owner.apiVersion, await form.fromHub(live));
  const others = conflicts
    .map((each) => ({ ...each, fields: difference(each.fields, own) }))
    .filter(({ fields }) => !isNothing(fields));
  if (others.length > 0) return { kind: 'conflict', conflicts: others };
  return applyConfiguration(write, form, { live, configuration, isForced: true });
}
