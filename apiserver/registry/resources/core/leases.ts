/** Leases (k8s: coordination/validation). */
import { valueAt } from '../../../machinery/fields';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { atLeast, fields, number } from '../validation/check';

/** The CoordinatedLeaderElection gate is off, so its fields are dropped unless already stored. */
export const leaseRules: KindRules = {
  prepare(lease, old) {
    const unused = ['strategy', 'preferredHolder'].filter(
      (name) => valueAt(old, 'spec', name) === undefined,
    );
    return fill.inside('spec', fill.without(...unused))(lease);
  },
  check: fields({
    spec: fields({
      leaseDurationSeconds: number((seconds) => seconds > 0, 'must be greater than 0'),
      leaseTransitions: atLeast(0),
    }),
  }),
};
