/** The error for an object that does not fit its type depends on how the request produced it. */
import { invalidField } from '../../machinery/field-error';
import { textAt } from '../../machinery/fields';
import { goPrint } from '../../machinery/go-print';
import { stringifyJson } from '../../machinery/json';
import type { GroupVersionKind, JsonObject } from '../../machinery/object';
import { ApiError, badRequest, invalid } from '../../machinery/status';
import { decodeErrorPrefix } from '../../schema';

/** Where an object comes from: the body itself, a patch, or server-side apply. */
export type ObjectSource = 'body' | 'patch' | 'apply';

/** An object that was rejected. */
export interface RejectedObject {
  readonly source: ObjectSource;
  readonly kind: GroupVersionKind;
  readonly value: JsonObject;
  /** The error quotes a strategic patch in place of its result, which may hold a stored secret. */
  readonly strategicPatch?: JsonObject | undefined;
}

/** Kubernetes' error: 400 for a body, 422 for a patch, and 500 without a reason for an apply. */
export function decodeError(
  { source, kind, value, strategicPatch }: RejectedObject,
  message: string,
): ApiError {
  const prefix = decodeErrorPrefix(kind);
  const detail = message.startsWith(prefix) ? message.slice(prefix.length) : message;
  if (source === 'body') return badRequest(prefix + detail);
  if (source === 'patch') {
    const cause = invalidField(
      'patch',
      strategicPatch ? goPrint(strategicPatch) : stringifyJson(value),
      detail,
    );
    return invalid({ group: '', kind: '' }, '', [{ ...cause }]);
  }
  const name = `${textAt(value, 'metadata', 'namespace')}/${textAt(value, 'metadata', 'name')}`;
  const type = `${kind.group}/${kind.version}, Kind=${kind.kind}`;
  return new ApiError({
    code: 500,
    reason: '',
    message:
      `failed to convert new object (${name}; ${type}) to proper version: ` +
      `unable to convert unstructured object to ${type}: ${detail}`,
  });
}
