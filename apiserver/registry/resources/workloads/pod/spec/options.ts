/** What feature gates and the stored object allow in a pod spec (k8s: PodValidationOptions). */
import type { FeatureGates } from '../../../../../features';
import { valueAt } from '../../../../../machinery/fields';
import type { Json } from '../../../../../machinery/object';
import type { Check } from '../../../validation/check';

/**
 * The options of one validation. A stored spec that uses a feature whose gate is off needs no
 * option: an update is not rejected for an error that the stored object has too.
 */
export interface PodOptions {
  readonly gates: FeatureGates;
  /** Whether `seLinuxChangePolicy` may be `MountOption`. */
  readonly allowsMountOption: boolean;
}

const variantsOf = memoized((gates: FeatureGates) => ({
  strict: { gates, allowsMountOption: gates.isEnabled('SELinuxMount') },
  relaxed: { gates, allowsMountOption: true },
}));

/** The options for a pod spec that replaces `oldSpec`, which is undefined on create. */
export function podOptions(gates: FeatureGates, oldSpec: Json | undefined): PodOptions {
  const hadPolicy = valueAt(oldSpec, 'securityContext', 'seLinuxChangePolicy') !== undefined;
  return variantsOf(gates)[hadPolicy ? 'relaxed' : 'strict'];
}

/** Builds a check once per set of options, because building costs as much as running it. */
export function perOptions(build: (options: PodOptions) => Check): (options: PodOptions) => Check {
  return memoized(build);
}

function memoized<Key extends object, Value>(build: (key: Key) => Value): (key: Key) => Value {
  const built = new WeakMap<Key, Value>();
  return (key) => built.getOrInsertComputed(key, build);
}
