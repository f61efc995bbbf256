/** HorizontalPodAutoscalers, in their stored form, v2 (k8s: autoscaling/validation). */
import { invalidField } from '../../../../machinery/field-error';
import { numberAt, objectsAt } from '../../../../machinery/fields';
import type { JsonObject } from '../../../../machinery/object';
import type { GatedKind } from '../../builtin-kind';
import { inside, without } from '../../defaults/fill';
import { gated } from '../../gated-fields';
import {
  all,
  alwaysOneOf,
  atLeast,
  each,
  fields,
  forbidden,
  invalidIfSet,
  number,
  oneOf,
  orEmpty,
  orZero,
  required,
  textThat,
  untilError,
  when,
} from '../../validation/check';
import { withOlderCauses, type OlderCause } from '../../validation/older-causes';
import { notNegative } from '../../validation/quantities';
import { greaterThanZero } from '../../validation/scheduling';
import { counts, upTo } from '../counts';
import { autoscalerFromV2, autoscalerToV2, withoutNullTolerance } from './conversion';
import { autoscalerDefaults } from './defaults';
import { groupVersion, kindAndName, metricSpec } from './metrics';
import { autoscalerPrinter } from './printer';
import { upgradeAutoscaler } from './stored-v1-forms';

const scalingPolicy = fields({
  type: alwaysOneOf('Percent', 'Pods'),
  value: greaterThanZero,
  periodSeconds: all(greaterThanZero, upTo(1800)),
});

const scalingRules = fields({
  stabilizationWindowSeconds: all(
    number((found) => found >= 0, 'must be greater than or equal to zero'),
    upTo(3600),
  ),
  selectPolicy: oneOf('Disabled', 'Max', 'Min'),
  policies: required(each(scalingPolicy), 'must specify at least one Policy'),
  tolerance: notNegative,
});

/** The target's `apiVersion` must name a group, unless the target is a ReplicationController. */
const targetVersion = untilError(
  fields({ apiVersion: groupVersion }),
  when(
    ({ kind }) => kind !== 'ReplicationController',
    fields({
      apiVersion: orEmpty(
        textThat((found) => found.indexOf('/') > 0, 'apiVersion must specify API group'),
      ),
    }),
  ),
);

function scalesToZeroForGood({ minReplicas, metrics }: JsonObject): boolean {
  return (
    minReplicas === 0 &&
    !objectsAt(metrics).some(({ type }) => type === 'Object' || type === 'External')
  );
}

const autoscalerSpec = all(
  fields({ maxReplicas: required(atLeast(1), 'must be set and greater than 0') }),
  when(
    (spec) => (numberAt(spec, 'maxReplicas') ?? 0) < (numberAt(spec, 'minReplicas') ?? 0),
    fields({ maxReplicas: orZero(invalidIfSet('must be greater than or equal to `minReplicas`')) }),
  ),
  fields({ scaleTargetRef: all(kindAndName, targetVersion), metrics: each(metricSpec) }),
  when(
    scalesToZeroForGood,
    fields({
      metrics: forbidden(
        'must specify at least one Object or External metric to support scaling to zero replicas',
      ),
    }),
  ),
  fields({ behavior: fields({ scaleUp: scalingRules, scaleDown: scalingRules }) }),
);

const olderCauses: readonly OlderCause[] = [
  {
    before: 'HPAMaxReplicasRequired',
    error: /^spec\.maxReplicas: Required/,
    was: ({ field }) => [invalidField(field, 0, 'must be greater than 0')],
  },
  { before: 'HPAAPIVersionValidation', error: /^[^:]*\.apiVersion: /, was: () => [] },
];

const tolerances = (['scaleUp', 'scaleDown'] as const).map((rules) =>
  inside(rules, without('tolerance')),
);

const autoscalerStatus = counts('currentReplicas', 'desiredReplicas');

/** Describes HorizontalPodAutoscalers. */
export const autoscalerKind: GatedKind = (gates) => ({
  group: 'autoscaling',
  kind: 'HorizontalPodAutoscaler',
  shortNames: ['hpa'],
  categories: ['all'],
  ...(gates.isEnabled('HPAGeneration') && { generationFields: ['spec'] }),
  defaults: autoscalerDefaults,
  gatedFields: [
    gated('HPAConfigurableTolerance', inside('spec', inside('behavior', ...tolerances))),
  ],
  validate: ({ spec }) => [
    ...fields({ minReplicas: atLeast(gates.isEnabled('HPAScaleToZero') ? 0 : 1) })(spec, 'spec'),
    ...withOlderCauses(gates, olderCauses, autoscalerSpec(spec, 'spec')),
  ],
  validateStatusUpdate: ({ status }) => autoscalerStatus(status, 'status'),
  storedAs: { group: 'autoscaling', version: 'v2' },
  otherVersions: [
    {
      apiVersion: 'autoscaling/v1',
      toStored: autoscalerToV2,
      fromStored: gates.isEnabled('HPAToleranceField')
        ? autoscalerFromV2
        : (stored) => withoutNullTolerance(autoscalerFromV2(stored)),
    },
  ],
  upgradeStored: upgradeAutoscaler,
  printer: autoscalerPrinter,
});
