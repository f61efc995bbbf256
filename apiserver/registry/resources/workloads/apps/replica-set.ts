/** ReplicaSets and ReplicationControllers (k8s: apps/validation, core/validation). */
import { immutable } from '../../validation/change';
import { all, atLeast, fields, object, required } from '../../validation/check';
import { counts } from '../counts';
import { podTemplate } from '../pod/validation';
import type { WorkloadRules } from '../rules';
import {
  dropGatedTemplateFields,
  nameAndTemplateWarnings,
  narrowSelector,
  neverEnding,
  selectedTemplate,
  selectsTemplate,
  templateWarnings,
} from '../templates';
import { replicaSetDefaults, replicationControllerDefaults } from './defaults';
import { replicaSetStatusErrors } from './status';

/** What the spec of a Deployment shares with that of a ReplicaSet, down to the messages. */
export const replicaSetSpec = all(
  counts('replicas', 'minReadySeconds'),
  fields({ selector: required(narrowSelector('deployment')) }),
  selectedTemplate(
    'invalid label selector',
    fields({ template: all(podTemplate, neverEnding('ReplicaSet')) }),
  ),
);

/** The defaults, validation and warnings of ReplicaSets. */
export const replicaSets: WorkloadRules = {
  defaults: replicaSetDefaults,
  prepare: dropGatedTemplateFields,
  validate: ({ spec }) => replicaSetSpec(spec, 'spec'),
  validateUpdate: immutable('spec.selector'),
  validateStatusUpdate: replicaSetStatusErrors,
  warnings: nameAndTemplateWarnings,
};

const controllerSpec = all(
  fields({ minReadySeconds: atLeast(0), selector: required(), replicas: atLeast(0) }),
  object(({ selector, template }, at) => {
    return template === undefined
      ? []
      : selectsTemplate({ selector: { matchLabels: selector }, template }, at);
  }),
  fields({ template: required(all(podTemplate, neverEnding('ReplicationController'))) }),
);

/** The defaults, validation and warnings of ReplicationControllers. */
export const replicationControllers: WorkloadRules = {
  defaults: replicationControllerDefaults,
  prepare: dropGatedTemplateFields,
  validate: ({ spec }) => controllerSpec(spec, 'spec'),
  validateStatusUpdate: replicaSetStatusErrors,
  // On an update, Kubernetes warns about the old template and not the new one.
  warnings: (controller, old) =>
    old === undefined ? nameAndTemplateWarnings(controller) : templateWarnings(old, controller),
};
