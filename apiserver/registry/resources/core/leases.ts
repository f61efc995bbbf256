/** Leases (k8s: coordination/validation). */
import { textAt } from '../../../machinery/fields';
import type { BuiltinKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { dropping, gated } from '../gated-fields';
import { column, printer } from '../printers/columns';
import { always } from '../validation/change';
import { atLeast, fields, number } from '../validation/check';

/** Describes Leases. */
export const leaseKind: BuiltinKind = {
  group: 'coordination.k8s.io',
  kind: 'Lease',
  requiresQualifiedFinalizers: false,
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  prepare: dropping(
    (['strategy', 'preferredHolder'] as const).map((name) =>
      gated('CoordinatedLeaderElection', fill.inside('spec', fill.without(name))),
    ),
  ),
  validate: always(
    fields({
      spec: fields({
        leaseDurationSeconds: number((seconds) => seconds > 0, 'must be greater than 0'),
        leaseTransitions: atLeast(0),
      }),
    }),
  ),
  printer: printer([column('Holder')], (object) => [textAt(object, 'spec', 'holderIdentity')]),
};
