/** StatefulSets (k8s: apps/validation, registry/apps/statefulset). */
import type { FeatureGates } from '../../../../features';
import { forbiddenField, invalidField } from '../../../../machinery/field-error';
import {
  listAt,
  numberAt,
  objectAt,
  objectsAt,
  textAt,
  withoutFields,
} from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { KubernetesObject } from '../../../../machinery/object';
import type { GatedKind } from '../../builtin-kind';
import { absent, inside, without, type Fill } from '../../defaults/fill';
import { dropping, gated } from '../../gated-fields';
import { column, containerCells, printer } from '../../printers/columns';
import { imageColumns, readyText } from '../../printers/templates';
import { immutable } from '../../validation/change';
import {
  all,
  alwaysOneOf,
  atLeast,
  each,
  fields,
  invalidIfSet,
  object,
  optional,
  present,
  required,
  textThat,
  when,
  type Check,
  type FieldErrors,
} from '../../validation/check';
import { claimSpec, claimSpecWarnings } from '../../validation/claims';
import { dnsLabel, isZeroCount } from '../../validation/formats';
import { countOrShare, counts } from '../counts';
import { podSpecGatesAt } from '../pod/gated-fields';
import { perOptions } from '../pod/spec/options';
import { podTemplate, podTemplateMetadata } from '../pod/validation';
import {
  narrowSelector,
  neverEnding,
  selectedTemplate,
  templateOptions,
  templateWarnings,
} from '../templates';
import { statefulSetDefaults } from './defaults';
import { statefulSetStatusErrors } from './status';

const maxUnavailable = optional(
  all(countOrShare, (value, at) =>
    isZeroCount(value) ? [invalidField(at, value, 'cannot be 0')] : [],
  ),
);
const rolling = fields({ rollingUpdate: fields({ partition: atLeast(0), maxUnavailable }) });
const notRolling = fields({
  rollingUpdate: invalidIfSet("only allowed for updateStrategy 'RollingUpdate'"),
});

const updateStrategy = (gates: FeatureGates): Check =>
  object((strategy, at) => {
    const { type } = strategy;
    const recreates = gates.isEnabled('StatefulSetRecreateStrategy');
    if (type === 'RollingUpdate') return rolling(strategy, at);
    if (type === 'OnDelete' || (recreates && type === 'Recreate')) return notRolling(strategy, at);
    const others = recreates ? ", 'OnDelete', or 'Recreate'" : " or 'OnDelete'";
    return [invalidField(at, strategy, `must be 'RollingUpdate'${others}`)];
  });

/** The template as the controller completes it: with a volume for each claim, and its own names. */
const completedTemplate = perOptions((options) =>
  object((spec, at) => {
    const template = objectAt(spec, 'template');
    const names = new Set(
      listAt(spec, 'volumeClaimTemplates').map((claim) => textAt(claim, 'metadata', 'name')),
    );
    const podSpec = withoutFields(objectAt(template, 'spec'), 'hostname', 'subdomain');
    const volumes = [
      ...[...names].map((name) => ({ name, persistentVolumeClaim: { claimName: name } })),
      ...listAt(podSpec, 'volumes').filter((volume) => !names.has(textAt(volume, 'name'))),
    ];
    return podTemplate(options)({ ...template, spec: { ...podSpec, volumes } }, `${at}.template`);
  }),
);

const retention = alwaysOneOf('Retain', 'Delete');

const statefulSetSpec = perOptions((options) =>
  all(
    fields({
      podManagementPolicy: textThat(
        (policy) => policy === 'OrderedReady' || policy === 'Parallel',
        "must be 'OrderedReady' or 'Parallel'",
      ),
      updateStrategy: updateStrategy(options.gates),
      persistentVolumeClaimRetentionPolicy: fields({
        whenDeleted: retention,
        whenScaled: retention,
      }),
      replicas: atLeast(0),
      minReadySeconds: atLeast(0),
      ordinals: counts('start'),
      selector: required(narrowSelector('statefulset')),
    }),
    selectedTemplate(
      '',
      options.gates.isEnabled('StatefulSetTemplateValidation')
        ? completedTemplate(options)
        : fields({ template: podTemplateMetadata }),
    ),
    fields({ template: neverEnding('StatefulSet') }),
  ),
);

const newSpec = (gates: FeatureGates): Check =>
  all(
    when(
      () => gates.isEnabled('StatefulSetTemplateValidation'),
      fields({ volumeClaimTemplates: each(fields({ spec: claimSpec })) }),
    ),
    when(
      () => gates.isEnabled('StatefulSetServiceNameValidation'),
      fields({ serviceName: present(dnsLabel) }),
    ),
  );

const mutableFields = [
  'replicas',
  'ordinals',
  'template',
  'updateStrategy',
  'revisionHistoryLimit',
  'persistentVolumeClaimRetentionPolicy',
  'minReadySeconds',
];

const immutableFields = immutable(
  'spec.selector',
  'spec.volumeClaimTemplates',
  'spec.serviceName',
  'spec.podManagementPolicy',
);

function specChangeErrors(
  gates: FeatureGates,
  set: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  if (gates.isEnabled('StatefulSetFieldCauses')) return immutableFields(set, old);
  const mutable = mutableFields.filter(
    (name) => name !== 'revisionHistoryLimit' || gates.isEnabled('MutableStatefulSetHistoryLimit'),
  );
  const [now, was] = [set, old].map((one) => withoutFields(objectAt(one, 'spec'), ...mutable));
  if (sameJson(now, was)) return [];
  const names = mutable.map((name) => `'${name}'`);
  const list = `${names.slice(0, -1).join(', ')} and ${names.at(-1) ?? ''}`;
  const detail = `updates to statefulset spec for fields other than ${list} are forbidden`;
  return [forbiddenField('spec', detail)];
}

const unlimitedHistory =
  'spec.revisionHistoryLimit: a negative value retains all historical revisions; ' +
  'a value >= 0 is recommended';

function warnings(
  gates: FeatureGates,
  set: KubernetesObject,
  old?: KubernetesObject,
): readonly string[] {
  const isUnlimited = (numberAt(set, 'spec', 'revisionHistoryLimit') ?? 0) < 0;
  // Kubernetes spells this path in two ways.
  const suffix = old === undefined ? '' : '.Spec';
  return [
    ...templateWarnings(gates, set, old),
    ...objectsAt(set, 'spec', 'volumeClaimTemplates').flatMap(({ spec }, i) =>
      claimSpecWarnings(spec, `spec.volumeClaimTemplates[${i}]${suffix}`),
    ),
    ...(isUnlimited && gates.isEnabled('UnlimitedHistoryWarning') ? [unlimitedHistory] : []),
  ];
}

const inRollingUpdate = (fill: Fill): Fill =>
  inside('spec', inside('updateStrategy', inside('rollingUpdate', fill)));

const maxUnavailableGate = gated(
  'MaxUnavailableStatefulSet',
  inRollingUpdate(without('maxUnavailable')),
);

/** Describes StatefulSets. */
export const statefulSetKind: GatedKind = (gates) => ({
  group: 'apps',
  kind: 'StatefulSet',
  shortNames: ['sts'],
  categories: ['all'],
  nameRule: 'dnsLabel',
  generationFields: ['spec'],
  defaults: statefulSetDefaults,
  ...(gates.isEnabled('MaxUnavailableStatefulSet') && {
    addedDefaults: inRollingUpdate(absent({ maxUnavailable: 1 })),
  }),
  prepare: dropping([maxUnavailableGate, ...podSpecGatesAt('spec', 'template', 'spec')]),
  validate: ({ spec }, old) => [
    ...(old === undefined ? newSpec(gates)(spec, 'spec') : []),
    ...statefulSetSpec(templateOptions(gates, old))(spec, 'spec'),
  ],
  validateUpdate: (set, old) => specChangeErrors(gates, set, old),
  validateStatusUpdate: statefulSetStatusErrors,
  warnings: (set, old) => warnings(gates, set, old),
  printer: printer(
    [column('Ready')],
    (object) => [readyText(object)],
    imageColumns,
    (object) => containerCells(object, 'spec', 'template', 'spec'),
  ),
});
