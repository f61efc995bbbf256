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
  /** The change from which the fields are dropped. Before it, they are left to validation. */
  readonly since?: FeatureGate;
  /** The change from which the fields are no longer dropped. */
  readonly before?: FeatureGate;
  /** Whether a stored object uses the feature through a field that is never dropped. */
  readonly isUsedBy?: (old: KubernetesObject) => boolean;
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
  const drops = features.map((feature) => ({ ...feature, drop: ofObject(feature.drop) }));
  return (object, old, { gates }) =>
    drops.reduce((kept, { gate, drop, since, before, isUsedBy }) => {
      if (gates.isEnabled(gate) || (since !== undefined && !gates.isEnabled(since))) return kept;
      if (before !== undefined && gates.isEnabled(before)) return kept;
      const dropped = drop(kept);
      if (dropped === kept || old === undefined) return dropped;
      return drop(old) !== old || isUsedBy?.(old) === true ? kept : dropped;
    }, object);
}
