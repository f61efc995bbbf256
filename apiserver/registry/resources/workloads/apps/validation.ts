/** Workloads that keep pods running (k8s: apps/validation, core/validation). */
import {
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
} from '../../../../machinery/field-error';
import { sameJson } from '../../../../machinery/json';
import { labelSelectorErrors, selectorMatches } from '../../../../machinery/label-validation';
import type { JsonObject, KubernetesObject } from '../../../../machinery/object';
import { isJsonObject } from '../../../../machinery/json';
import { listAt, numberAt, objectAt, textAt, valueAt, withoutFields } from '../../fields';
import { immutable, type Validation } from '../../validation/change';
import {
  all,
  alwaysOneOf,
  atLeast,
  each,
  fields,
  object,
  required,
  type Check,
  type FieldErrors,
} from '../../validation/check';
import { claimSpec } from '../../validation/claims';
import { atMostAllPercent, countOrPercent, dnsLabel, isZeroCount } from '../../validation/formats';
import { podTemplate } from '../pod/spec/pod-spec';

/** The selector chooses the pods of the template, and is not empty. `kind` is for the text. */
function selectsTemplate(kind: string): Check {
  return object((spec, at) => {
    const selector = spec['selector'];
    if (!isJsonObject(selector)) return [requiredField(`${at}.selector`, '')];
    const errors = [...labelSelectorErrors(selector, `${at}.selector`)];
    const { matchLabels, matchExpressions } = selector;
    if (Object.keys(objectAt(matchLabels)).length + listAt(matchExpressions).length === 0) {
      const detail = `empty selector is invalid for ${kind}`;
      errors.push(invalidField(`${at}.selector`, selector, detail));
    }
    return errors.length > 0 ? errors : templateLabelErrors(spec, selector, at);
  });
}

/** A selector that does not fit the template would make new pods for ever. */
export function templateLabelErrors(
  spec: JsonObject,
  selector: JsonObject,
  at: string,
): FieldErrors {
  const labels = valueAt(spec, 'template', 'metadata', 'labels');
  if (selectorMatches(selector, labels)) return [];
  const detail = '`selector` does not match template `labels`';
  return [invalidField(`${at}.template.metadata.labels`, labels, detail)];
}

/** Pods that are replaced for ever do not end. `kind` is for the text. */
function endlessTemplate(kind: string): Check {
  return (spec, at) => [
    ...podTemplate(objectAt(spec, 'template'), `${at}.template`),
    ...fields({
      template: fields({
        spec: fields({
          restartPolicy: alwaysOneOf('Always'),
          activeDeadlineSeconds: (value, place) =>
            value === undefined
              ? []
              : [forbiddenField(place, `activeDeadlineSeconds in ${kind} is not Supported`)],
        }),
      }),
    })(spec, at),
  ];
}

/** `rollingUpdate` of a strategy: something must be allowed to change. */
const deploymentRollout = all(
  fields({ maxUnavailable: countOrPercent, maxSurge: countOrPercent }),
  object((rollout, at) => {
    const { maxUnavailable, maxSurge } = rollout;
    if (!isZeroCount(maxUnavailable) || !isZeroCount(maxSurge)) return [];
    const detail = 'may not be 0 when `maxSurge` is 0';
    return [invalidField(`${at}.maxUnavailable`, maxUnavailable ?? 0, detail)];
  }),
  fields({ maxUnavailable: atMostAllPercent }),
);

const deploymentStrategy = object((strategy, at) => {
  const rollout = strategy['rollingUpdate'];
  if (strategy['type'] === 'RollingUpdate')
    return deploymentRollout(rollout, `${at}.rollingUpdate`);
  if (strategy['type'] !== 'Recreate') {
    return [unsupportedField(at, strategy, ['Recreate', 'RollingUpdate'])];
  }
  const detail = "may not be specified when strategy `type` is 'Recreate'";
  return rollout === undefined ? [] : [forbiddenField(`${at}.rollingUpdate`, detail)];
});

const deployment = fields({
  spec: all(
    fields({ replicas: atLeast(0) }),
    selectsTemplate('deployment'),
    endlessTemplate('ReplicaSet'),
    fields({
      strategy: deploymentStrategy,
      minReadySeconds: atLeast(0),
      revisionHistoryLimit: atLeast(0),
      progressDeadlineSeconds: atLeast(0),
    }),
    object((spec, at) => {
      const deadline = numberAt(spec, 'progressDeadlineSeconds');
      if (deadline === undefined || deadline > (numberAt(spec, 'minReadySeconds') ?? 0)) return [];
      const detail = 'must be greater than minReadySeconds';
      return [invalidField(`${at}.progressDeadlineSeconds`, deadline, detail)];
    }),
  ),
});

const replicaSet = fields({
  spec: all(
    fields({ replicas: atLeast(0), minReadySeconds: atLeast(0) }),
    // k8s says "deployment" here, too.
    selectsTemplate('deployment'),
    endlessTemplate('ReplicaSet'),
  ),
});

const daemonSetRollout = all(
  fields({ maxUnavailable: countOrPercent, maxSurge: countOrPercent }),
  fields({ maxUnavailable: atMostAllPercent, maxSurge: atMostAllPercent }),
  object(({ maxUnavailable, maxSurge }, at) => {
    if (isZeroCount(maxUnavailable) !== isZeroCount(maxSurge)) return [];
    return isZeroCount(maxSurge)
      ? [requiredField(`${at}.maxUnavailable`, 'cannot be 0 when maxSurge is 0')]
      : [
          invalidField(
            `${at}.maxSurge`,
            maxSurge,
            'may not be set when maxUnavailable is non-zero',
          ),
        ];
  }),
);

const daemonSet = fields({
  spec: all(
    selectsTemplate('daemonset'),
    endlessTemplate('DaemonSet'),
    fields({
      minReadySeconds: atLeast(0),
      updateStrategy: object((strategy, at) => {
        if (strategy['type'] === 'OnDelete') return [];
        return strategy['type'] === 'RollingUpdate'
          ? daemonSetRollout(strategy['rollingUpdate'], `${at}.rollingUpdate`)
          : [unsupportedField(at, strategy, ['RollingUpdate', 'OnDelete'])];
      }),
      revisionHistoryLimit: atLeast(0),
    }),
  ),
});

const statefulSetRollout = all(
  fields({ partition: atLeast(0), maxUnavailable: countOrPercent }),
  object(({ maxUnavailable }, at) =>
    maxUnavailable !== undefined && isZeroCount(maxUnavailable)
      ? [invalidField(`${at}.maxUnavailable`, maxUnavailable, 'cannot be 0')]
      : [],
  ),
  fields({ maxUnavailable: atMostAllPercent }),
);

const statefulSetStrategy = object((strategy, at) => {
  const { type, rollingUpdate } = strategy;
  const place = `${at}.rollingUpdate`;
  if (type === 'RollingUpdate') return statefulSetRollout(rollingUpdate, place);
  if (type !== 'OnDelete') {
    return [invalidField(at, strategy, "must be 'RollingUpdate' or 'OnDelete'")];
  }
  if (rollingUpdate === undefined) return [];
  return [invalidField(place, rollingUpdate, "only allowed for updateStrategy 'RollingUpdate'")];
});

/** The claims become volumes of the pods, under the same names. */
function withClaimVolumes(spec: JsonObject): JsonObject {
  const template = objectAt(spec, 'template');
  const claims = listAt(spec, 'volumeClaimTemplates').map((claim): JsonObject => {
    const name = textAt(claim, 'metadata', 'name');
    return { name, persistentVolumeClaim: { claimName: name } };
  });
  const names = new Set(claims.map(({ name }) => name));
  const podSpec = objectAt(template, 'spec');
  const others = listAt(podSpec, 'volumes').filter((volume) => !names.has(textAt(volume, 'name')));
  const volumes = [...claims, ...others];
  // The controller names each pod by itself.
  const kept = withoutFields(podSpec, 'hostname', 'subdomain');
  return { ...spec, template: { ...template, spec: { ...kept, volumes } } };
}

const retention = alwaysOneOf('Retain', 'Delete');

const statefulSet = fields({
  spec: all(
    object((spec, at) => {
      const policy = textAt(spec, 'podManagementPolicy');
      const detail = "must be 'OrderedReady' or 'Parallel'";
      return policy === 'OrderedReady' || policy === 'Parallel'
        ? []
        : [invalidField(`${at}.podManagementPolicy`, policy, detail)];
    }),
    fields({
      updateStrategy: statefulSetStrategy,
      persistentVolumeClaimRetentionPolicy: fields({
        whenDeleted: retention,
        whenScaled: retention,
      }),
      volumeClaimTemplates: each(fields({ spec: claimSpec })),
      replicas: atLeast(0),
      minReadySeconds: atLeast(0),
      serviceName: dnsLabel,
    }),
    selectsTemplate('statefulset'),
    object((spec, at) => endlessTemplate('StatefulSet')(withClaimVolumes(spec), at)),
  ),
});

const changeableInStatefulSets = [
  ...['replicas', 'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit'],
  ...['persistentVolumeClaimRetentionPolicy', 'minReadySeconds'],
];

function statefulSetChange(object: KubernetesObject, old: KubernetesObject): FieldErrors {
  const [now, was] = [object, old].map((each) =>
    withoutFields(objectAt(each, 'spec'), ...changeableInStatefulSets),
  );
  if (sameJson(now, was)) return [];
  const names = changeableInStatefulSets.map((name) => `'${name}'`);
  const list = `${names.slice(0, -1).join(', ')} and ${names.at(-1) ?? ''}`;
  const detail = `updates to statefulset spec for fields other than ${list} are forbidden`;
  return [forbiddenField('spec', detail)];
}

const replicationController = fields({
  spec: all(
    fields({ minReadySeconds: atLeast(0), selector: required(), replicas: atLeast(0) }),
    object((spec, at) => {
      if (spec['template'] === undefined) return [requiredField(`${at}.template`, '')];
      return [
        ...templateLabelErrors(spec, { matchLabels: spec['selector'] }, at),
        ...endlessTemplate('ReplicationController')(spec, at),
      ];
    }),
  ),
});

const controllerRevision = all(
  fields({ revision: atLeast(0) }),
  object(({ data }) => {
    if (data === undefined || data === null) return [requiredField('data', 'data is mandatory')];
    return isJsonObject(data) ? [] : [requiredField('data', 'data must be a valid JSON object')];
  }),
);

/** By resource. */
export const workloadValidations: Readonly<Record<string, Validation>> = {
  controllerrevisions: { check: controllerRevision, change: immutable('data') },
  daemonsets: { check: daemonSet, change: immutable('spec.selector') },
  deployments: { check: deployment, change: immutable('spec.selector') },
  podtemplates: { check: fields({ template: podTemplate }) },
  replicasets: { check: replicaSet, change: immutable('spec.selector') },
  replicationcontrollers: { check: replicationController },
  statefulsets: { check: statefulSet, change: statefulSetChange },
};
