/** What feature gates and the stored object allow in a pod spec (k8s: PodValidationOptions). */
import { valueAt } from '../../../../../machinery/fields';
import type { Json } from '../../../../../machinery/object';
import type { Check } from '../../../validation/check';

/** The options of one validation. */
export interface PodOptions {
  /** Whether `seLinuxChangePolicy` may be `MountOption`. */
  readonly allowsMountOption: boolean;
}

const STRICT: PodOptions = { allowsMountOption: false };
const RELAXED: PodOptions = { allowsMountOption: true };

/** The options for a pod spec that replaces `oldSpec`, which is undefined on create. */
export function podOptions(oldSpec: Json | undefined): PodOptions {
  const hadPolicy = valueAt(oldSpec, 'securityContext', 'seLinuxChangePolicy') !== undefined;
  return hadPolicy ? RELAXED : STRICT;
}

/** Builds a check once per set of options, because building costs as much as running it. */
export function perOptions(build: (options: PodOptions) => Check): (options: PodOptions) => Check {
  const built = new WeakMap<PodOptions, Check>();
  return (options) => {
    const check = built.get(options) ?? build(options);
    built.set(options, check);
    return check;
  };
}
