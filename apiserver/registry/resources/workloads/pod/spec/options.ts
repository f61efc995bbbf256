/** What feature gates and the stored object allow in a pod spec (k8s: PodValidationOptions). */
import { valueAt } from '../../../../../machinery/fields';
import type { Json } from '../../../../../machinery/object';
import { isEnabled } from '../../../feature-gates';

/** The options of one validation. */
export interface PodOptions {
  /** Whether `seLinuxChangePolicy` may be `MountOption`. */
  readonly allowsMountOption: boolean;
}

/** The options for a pod spec that replaces `oldSpec`, which is undefined on create. */
export function podOptions(oldSpec: Json | undefined): PodOptions {
  const hadPolicy = valueAt(oldSpec, 'securityContext', 'seLinuxChangePolicy') !== undefined;
  return { allowsMountOption: isEnabled('SELinuxMount') || hadPolicy };
}
