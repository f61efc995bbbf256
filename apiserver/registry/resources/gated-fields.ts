/** Drops the fields whose feature gate is off. */
import type { FeatureGate } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import type { StrategyContext } from '../strategy';
import { ofObject, type Fill } from './defaults/fill';

/** The fields of one feature. */
export interface GatedFields {
  readonly gate: FeatureGate;
  /** Removes them, and returns its argument if none is set. */
  readonly drop: Fill;
}

/** Says which fields `drop` removes while the gate is off. */
export function gated(gate: FeatureGate, drop: Fill): GatedFields {
  return { gate, drop };
}

/** Drops gated fields from a write without an error, unless the stored object uses the feature. */
export function dropping(
  features: readonly GatedFields[],
): (
  object: KubernetesObject,
  old: KubernetesObject | undefined,
  context: Pick<StrategyContext, 'gates'>,
) => KubernetesObject {
  const drops = features.map(({ gate, drop }) => ({ gate, drop: ofObject(drop) }));
  return (object, old, { gates }) =>
    drops.reduce((kept, { gate, drop }) => {
      const dropped = gates.isEnabled(gate) ? kept : drop(kept);
      return dropped === kept || (old !== undefined && drop(old) !== old) ? kept : dropped;
    }, object);
}
