/**
 * Deletion while the store is over its quota (S27). Marking an object is a put, which keelson's
 * full store accepts (S59), but an external etcd does not.
 */
import { hasCode } from '../../base/error';
import type { KubernetesObject } from '../machinery/object';
import { internalError, isApiError, type ApiError } from '../machinery/status';
import { pendingFinalizers } from './finalizers';
import type { ResourceDefinition } from './resource';

/** Whether a write was rejected because the store is full. */
export function isStoreFull(error: unknown): error is ApiError {
  return isApiError(error) && hasCode(error.cause, 'STORE_NO_SPACE');
}

/** Whether keelson's own store rejected a loopback request as full. Such an error has no cause. */
export function isQuotaAlarm(error: unknown): boolean {
  return isApiError(error) && error.message.includes('(NOSPACE alarm on ');
}

/** The error for an object that cannot be deleted without being marked, with what to do instead. */
export function cannotMark(
  definition: ResourceDefinition,
  marked: KubernetesObject,
  { cause }: ApiError,
): ApiError {
  return internalError(
    `Storage quota exceeded (NOSPACE alarm), and deleting ${definition.kind} ` +
      `"${marked.metadata.name ?? ''}" needs a write. ${remedy(definition, marked)}. ` +
      'Writes resume seconds after enough is deleted, or after a restart with a larger quota',
    cause,
  );
}

function remedy(definition: ResourceDefinition, marked: KubernetesObject): string {
  const { cleanup } = definition.strategy;
  if (cleanup !== undefined) return cleanup.manualAdvice(marked.metadata.name ?? '');
  const finalizers = pendingFinalizers(definition, marked);
  return finalizers.length === 0
    ? 'Delete it without a grace period: kubectl delete --force --grace-period=0'
    : `It has finalizers (${finalizers.join(', ')}), so delete objects without any first`;
}
