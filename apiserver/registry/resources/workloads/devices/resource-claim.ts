/** ResourceClaims and their templates (k8s: registry/resource). */
import { listAt, valueAt } from '../../../../machinery/fields';
import type { GatedKind } from '../../builtin-kind';
import { ageOnly, column, printer } from '../../printers/columns';
import { immutable } from '../../validation/change';
import { fields } from '../../validation/check';
import { templateMetadata } from '../template-metadata';
import { deviceClaimSpec } from './claim-spec';
import { prepareClaimStatus, resourceClaimStatusErrors } from './claim-status';
import { claimTemplateDefaults, resourceClaimDefaults } from './defaults';
import { dropGatedClaimFields, dropGatedClaimTemplateFields } from './gated-fields';
import { deviceErrors } from './older-causes';

const claimPrinter = printer([column('State')], (object) => {
  const states: string[] = [];
  if (object.metadata.deletionTimestamp !== undefined) states.push('deleted');
  const isAllocated = valueAt(object, 'status', 'allocation') !== undefined;
  if (isAllocated) states.push('allocated');
  if (listAt(object, 'status', 'reservedFor').length > 0) states.push('reserved');
  return [states.join(',') || 'pending'];
});

/** Describes ResourceClaims. */
export const resourceClaimKind: GatedKind = (gates) => ({
  group: 'resource.k8s.io',
  kind: 'ResourceClaim',
  returnsDeletedObject: true,
  defaults: resourceClaimDefaults,
  prepare: dropGatedClaimFields,
  // In 1.34, a device counts as deallocated if it is sent with a share that is then dropped.
  prepareForStatusUpdate: (claim, old, context) =>
    gates.isEnabled('DRARevisedClaimDrops')
      ? prepareClaimStatus(dropGatedClaimFields(claim, old, context), old)
      : dropGatedClaimFields(prepareClaimStatus(claim, old), old, context),
  validate({ spec }, old) {
    if (old !== undefined && gates.isEnabled('DRADeclarativeValidation')) return [];
    const origin = old === undefined ? 'new' : 'unchanged';
    return deviceErrors(gates, deviceClaimSpec(gates, origin)(spec, 'spec'));
  },
  validateUpdate: immutable('spec'),
  validateStatusUpdate: (claim, old) =>
    deviceErrors(gates, resourceClaimStatusErrors(gates, claim, old)),
  unownedFields: gates.isEnabled('DRAStatusOwnsNoMetadata') ? { status: ['metadata'] } : {},
  printer: claimPrinter,
});

/** Describes ResourceClaimTemplates. */
export const resourceClaimTemplateKind: GatedKind = (gates) => ({
  group: 'resource.k8s.io',
  kind: 'ResourceClaimTemplate',
  returnsDeletedObject: true,
  defaults: claimTemplateDefaults,
  prepare: dropGatedClaimTemplateFields,
  validate: ({ spec }, old) => {
    const claimSpec = deviceClaimSpec(gates, old === undefined ? 'new' : 'unchanged');
    return deviceErrors(
      gates,
      fields({ metadata: templateMetadata, spec: claimSpec })(spec, 'spec'),
    );
  },
  validateUpdate: immutable('spec'),
  printer: ageOnly,
});
