/** ResourceClaims and their templates (k8s: registry/resource). */
import { immutable } from '../../validation/change';
import { fields } from '../../validation/check';
import type { WorkloadRules } from '../rules';
import { templateMetadata } from '../template-metadata';
import { deviceClaimSpec } from './claim-spec';
import { prepareClaimStatus, resourceClaimStatusErrors } from './claim-status';
import { claimTemplateDefaults, resourceClaimDefaults } from './defaults';

/** The defaults and validation of ResourceClaims, whose spec is immutable. */
export const resourceClaims: WorkloadRules = {
  defaults: resourceClaimDefaults,
  prepareForStatusUpdate: prepareClaimStatus,
  validate: ({ spec }, old) => (old === undefined ? deviceClaimSpec(spec, 'spec') : []),
  validateUpdate: immutable('spec'),
  validateStatusUpdate: resourceClaimStatusErrors,
};

const templateSpec = fields({ metadata: templateMetadata, spec: deviceClaimSpec });

/** The defaults and validation of ResourceClaimTemplates, whose spec is immutable. */
export const resourceClaimTemplates: WorkloadRules = {
  defaults: claimTemplateDefaults,
  validate: ({ spec }) => templateSpec(spec, 'spec'),
  validateUpdate: immutable('spec'),
};
