/** ResourceClaims and their templates (k8s: registry/resource). */
import { immutable } from '../../validation/change';
import { fields } from '../../validation/check';
import type { WorkloadRules } from '../rules';
import { templateMetadata } from '../template-metadata';
import { deviceClaimSpec } from './claim-spec';
import { prepareClaimStatus, resourceClaimStatusErrors } from './claim-status';
import { claimTemplateDefaults, resourceClaimDefaults } from './defaults';

/** ResourceClaim */
export const resourceClaims: WorkloadRules = {
  defaults: resourceClaimDefaults,
  prepareForStatusUpdate: prepareClaimStatus,
  validate: ({ spec }, old) => (old === undefined ? deviceClaimSpec(spec, 'spec') : []),
  validateUpdate: immutable('spec'),
  validateStatusUpdate: resourceClaimStatusErrors,
};

const templateSpec = fields({ metadata: templateMetadata, spec: deviceClaimSpec });

/** ResourceClaimTemplate */
export const resourceClaimTemplates: WorkloadRules = {
  defaults: claimTemplateDefaults,
  validate: ({ spec }) => templateSpec(spec, 'spec'),
  validateUpdate: immutable('spec'),
};
