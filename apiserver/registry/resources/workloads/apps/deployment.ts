/** Deployments (k8s: apps/validation, registry/apps/deployment). */
import { unsupportedField } from '../../../../machinery/field-error';
import { numberAt } from '../../../../machinery/fields';
import { withMetadata } from '../../../object-meta';
import type { GatedKind } from '../../builtin-kind';
import { inside, without } from '../../defaults/fill';
import { gated } from '../../gated-fields';
import { column, countAt, printer } from '../../printers/columns';
import { readyText, templateCells, templateColumns } from '../../printers/templates';
import { allChanges, immutable } from '../../validation/change';
import { all, fields, forbidden, invalidIfSet, object, when } from '../../validation/check';
import { countOrPercent, isZeroCount } from '../../validation/formats';
import { countOrShare, counts } from '../counts';
import { perOptions } from '../pod/spec/options';
import { dropGatedTemplateFields, nameAndTemplateWarnings, templateOptions } from '../templates';
import { fixedAnnotations, unpairedAnnotations } from '../workload-annotations';
import { deploymentDefaults } from './defaults';
import { replicaSetSpec } from './replica-set';
import { deploymentStatusErrors, terminatingReplicas } from './status';

const rollingUpdate = all(
  fields({ maxUnavailable: countOrShare, maxSurge: countOrPercent }),
  when(
    ({ maxUnavailable, maxSurge }) => isZeroCount(maxUnavailable) && isZeroCount(maxSurge),
    fields({ maxUnavailable: invalidIfSet('may not be 0 when `maxSurge` is 0') }),
  ),
);

const rolling = fields({ rollingUpdate });
const recreating = fields({
  rollingUpdate: forbidden("may not be specified when strategy `type` is 'Recreate'"),
});

const strategy = object((found, at) => {
  if (found['type'] === 'RollingUpdate') return rolling(found, at);
  if (found['type'] === 'Recreate') return recreating(found, at);
  return [unsupportedField(at, found, ['Recreate', 'RollingUpdate'])];
});

const deploymentSpec = perOptions((options) =>
  all(
    replicaSetSpec(options),
    fields({ strategy }),
    counts('revisionHistoryLimit', 'progressDeadlineSeconds'),
    when(
      (spec) =>
        (numberAt(spec, 'progressDeadlineSeconds') ?? 0) <=
        (numberAt(spec, 'minReadySeconds') ?? 0),
      fields({ progressDeadlineSeconds: invalidIfSet('must be greater than minReadySeconds') }),
    ),
  ),
);

const deploymentPrinter = printer(
  [column('Ready'), column('Up-to-date'), column('Available')],
  (object) => [
    readyText(object),
    countAt(object, 'status', 'updatedReplicas'),
    countAt(object, 'status', 'availableReplicas'),
  ],
  templateColumns,
  templateCells,
);

/** Describes Deployments. */
export const deploymentKind: GatedKind = (gates) => ({
  group: 'apps',
  kind: 'Deployment',
  shortNames: ['deploy'],
  categories: ['all'],
  // k8s: the annotations are copied to the ReplicaSets, so they count (K45).
  generationFields: ['spec', 'metadata.annotations'],
  defaults: deploymentDefaults,
  prepare: dropGatedTemplateFields,
  gatedFields: [
    terminatingReplicas,
    gated('WorkloadWithDeployment', inside('spec', without('scheduling'))),
  ],
  prepareForStatusUpdate: (deployment, old) =>
    withMetadata({ ...deployment, spec: old['spec'] }, { labels: old.metadata.labels }),
  validate: ({ metadata, spec }, old) => [
    ...deploymentSpec(templateOptions(gates, old))(spec, 'spec'),
    ...(old === undefined ? unpairedAnnotations(gates, metadata) : []),
  ],
  validateUpdate: allChanges(fixedAnnotations(gates), immutable('spec.selector')),
  validateStatusUpdate: allChanges(fixedAnnotations(gates), deploymentStatusErrors),
  warnings: (object, old) => nameAndTemplateWarnings(gates, object, old),
  unownedFields: { status: ['metadata.labels'] },
  printer: deploymentPrinter,
});
