/** Recognizes the refusal of the NamespaceLifecycle plugin. */
import { isApiError } from '../../machinery/status';

/** Whether a creation failed because its namespace is being deleted. */
export function isNamespaceTerminating(error: unknown): boolean {
  const causes = isApiError(error) ? error.status.details?.causes : undefined;
  return causes?.some(({ reason }) => reason === 'NamespaceTerminating') ?? false;
}
