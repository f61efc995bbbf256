/** ReplicaSets and ReplicationControllers (k8s: apps/validation, core/validation). */
import { pathField } from '../../../../machinery/field-selector';
import { valueAt } from '../../../../machinery/fields';
import type { KubernetesObject } from '../../../../machinery/object';
import type { TableCells } from '../../../../machinery/table';
import type { GatedKind } from '../../builtin-kind';
import { column, containerCells, countAt, labelsText, printer } from '../../printers/columns';
import { templateCells, templateColumns } from '../../printers/templates';
import { allChanges, immutable } from '../../validation/change';
import { all, atLeast, fields, object, required } from '../../validation/check';
import { counts } from '../counts';
import { perOptions } from '../pod/spec/options';
import { podTemplate } from '../pod/validation';
import {
  dropGatedTemplateFields,
  nameAndTemplateWarnings,
  narrowSelector,
  neverEnding,
  selectedTemplate,
  selectsTemplate,
  templateOptions,
  templateWarnings,
} from '../templates';
import { fixedAnnotations, unpairedAnnotations } from '../workload-annotations';
import { replicaSetDefaults, replicationControllerDefaults } from './defaults';
import { replicaSetStatusErrors, terminatingReplicas } from './status';

/** What the spec of a Deployment shares with that of a ReplicaSet, down to the messages. */
export const replicaSetSpec = perOptions((options) =>
  all(
    counts('replicas', 'minReadySeconds'),
    fields({ selector: required(narrowSelector('deployment')) }),
    selectedTemplate(
      'invalid label selector',
      fields({ template: all(podTemplate(options), neverEnding('ReplicaSet')) }),
    ),
  ),
);

const replicaColumns = ['Desired', 'Current', 'Ready'].map((name) => column(name, 'integer'));

function replicaCells(object: KubernetesObject): TableCells {
  const names = ['replicas', 'readyReplicas'];
  const counts = names.map((name) => countAt(object, 'status', name));
  return [countAt(object, 'spec', 'replicas'), ...counts];
}

/** Describes ReplicaSets. */
export const replicaSetKind: GatedKind = (gates) => ({
  group: 'apps',
  kind: 'ReplicaSet',
  shortNames: ['rs'],
  categories: ['all'],
  generationFields: ['spec'],
  defaults: replicaSetDefaults,
  prepare: dropGatedTemplateFields,
  gatedFields: [terminatingReplicas],
  validate: ({ metadata, spec }, old) => [
    ...replicaSetSpec(templateOptions(gates, old))(spec, 'spec'),
    ...(old === undefined ? unpairedAnnotations(gates, metadata) : []),
  ],
  validateUpdate: allChanges(fixedAnnotations(gates), immutable('spec.selector')),
  validateStatusUpdate: allChanges(fixedAnnotations(gates), replicaSetStatusErrors),
  warnings: (object, old) => nameAndTemplateWarnings(gates, object, old),
  printer: printer(replicaColumns, replicaCells, templateColumns, templateCells),
});

const controllerSpec = perOptions((options) =>
  all(
    fields({ minReadySeconds: atLeast(0), selector: required(), replicas: atLeast(0) }),
    object(({ selector, template }, at) => {
      return template === undefined
        ? []
        : selectsTemplate({ selector: { matchLabels: selector }, template }, at);
    }),
    fields({ template: required(all(podTemplate(options), neverEnding('ReplicationController'))) }),
  ),
);

/** Describes ReplicationControllers. */
export const replicationControllerKind: GatedKind = (gates) => ({
  group: '',
  kind: 'ReplicationController',
  shortNames: ['rc'],
  categories: ['all'],
  keySegment: 'controllers',
  generationFields: ['spec'],
  defaults: replicationControllerDefaults,
  prepare: dropGatedTemplateFields,
  validate: ({ spec }, old) => controllerSpec(templateOptions(gates, old))(spec, 'spec'),
  validateStatusUpdate: replicaSetStatusErrors,
  warnings: (controller, old) =>
    old === undefined || gates.isEnabled('ControllerWarnsOfNewTemplate')
      ? nameAndTemplateWarnings(gates, controller, old)
      : templateWarnings(gates, old, controller),
  garbageCollection: 'orphanDependents',
  selectableFields: [pathField('status.replicas', { absent: '0' })],
  printer: printer(replicaColumns, replicaCells, templateColumns, (object) => [
    ...containerCells(object, 'spec', 'template', 'spec'),
    labelsText(valueAt(object, 'spec', 'selector')),
  ]),
});
