/** DaemonSets (k8s: apps/validation, registry/apps/daemonset). */
import { invalidField, requiredField, unsupportedField } from '../../../../machinery/field-error';
import { objectAt, valueAt } from '../../../../machinery/fields';
import { sameJson } from '../../../../machinery/json';
import type { KubernetesObject } from '../../../../machinery/object';
import { badRequest } from '../../../../machinery/status';
import { withMetadata } from '../../../object-meta';
import type { StrategyContext } from '../../../strategy';
import type { GatedKind } from '../../builtin-kind';
import { column, countAt, labelsText, printer } from '../../printers/columns';
import { templateCells, templateColumns } from '../../printers/templates';
import { immutable } from '../../validation/change';
import { all, atLeast, fields, object, when } from '../../validation/check';
import { isZeroCount } from '../../validation/formats';
import { countOrShare } from '../counts';
import { perOptions } from '../pod/spec/options';
import { podTemplate } from '../pod/validation';
import {
  dropGatedTemplateFields,
  hasUsableSelector,
  narrowSelector,
  neverEnding,
  selectsTemplate,
  templateOptions,
  templateWarnings,
} from '../templates';
import { daemonSetDefaults, TEMPLATE_GENERATION } from './defaults';
import { daemonSetStatusErrors } from './status';

const rollingUpdate = all(
  fields({ maxUnavailable: countOrShare, maxSurge: countOrShare }),
  object(({ maxUnavailable, maxSurge }, at) => {
    if (isZeroCount(maxUnavailable) !== isZeroCount(maxSurge)) return [];
    if (isZeroCount(maxSurge)) {
      return [requiredField(`${at}.maxUnavailable`, 'cannot be 0 when maxSurge is 0')];
    }
    const detail = 'may not be set when maxUnavailable is non-zero';
    return [invalidField(`${at}.maxSurge`, maxSurge, detail)];
  }),
);

const updateStrategy = object((strategy, at) => {
  if (strategy['type'] === 'OnDelete') return [];
  return strategy['type'] === 'RollingUpdate'
    ? rollingUpdate(strategy['rollingUpdate'], `${at}.rollingUpdate`)
    : [unsupportedField(at, strategy, ['RollingUpdate', 'OnDelete'])];
});

const daemonSetSpec = perOptions((options) =>
  all(
    when(hasUsableSelector, selectsTemplate),
    fields({
      selector: narrowSelector('daemonset'),
      template: all(podTemplate(options), neverEnding('DaemonSet')),
      minReadySeconds: atLeast(0),
      updateStrategy,
      revisionHistoryLimit: atLeast(0),
    }),
  ),
);

/** Undefined if the annotation is not an integer. */
function templateGeneration({ metadata }: KubernetesObject): bigint | undefined {
  const annotation = metadata.annotations?.[TEMPLATE_GENERATION] ?? '0';
  return /^[+-]?\d{1,19}$/.test(annotation) ? BigInt(annotation) : undefined;
}

function withTemplateGeneration(set: KubernetesObject, generation: bigint): KubernetesObject {
  const annotations = { ...set.metadata.annotations, [TEMPLATE_GENERATION]: String(generation) };
  return withMetadata(set, { annotations });
}

function hasNewTemplate(set: KubernetesObject, old: KubernetesObject | undefined): boolean {
  return !sameJson(valueAt(set, 'spec', 'template'), valueAt(old, 'spec', 'template'));
}

/** A client may choose the first generation, as when it restores a backup. */
function firstGeneration(set: KubernetesObject): bigint {
  const generation = templateGeneration(set);
  if (generation !== undefined) return generation < 1n ? 1n : generation;
  const annotation = JSON.stringify(set.metadata.annotations?.[TEMPLATE_GENERATION]);
  throw badRequest(
    'DaemonSet in version "v1" cannot be handled as a DaemonSet: ' +
      `strconv.ParseInt: parsing ${annotation}: invalid syntax`,
  );
}

function prepare(
  sent: KubernetesObject,
  old: KubernetesObject | undefined,
  context: StrategyContext,
): KubernetesObject {
  const set = dropGatedTemplateFields(sent, old, context);
  if (old === undefined) return withTemplateGeneration(set, firstGeneration(set));
  const generation = templateGeneration(old) ?? 0n;
  return withTemplateGeneration(set, hasNewTemplate(set, old) ? generation + 1n : generation);
}

const daemonSetCounts: readonly (readonly [string, string])[] = [
  ['Desired', 'desiredNumberScheduled'],
  ['Current', 'currentNumberScheduled'],
  ['Ready', 'numberReady'],
  ['Up-to-date', 'updatedNumberScheduled'],
  ['Available', 'numberAvailable'],
];

const daemonSetPrinter = printer(
  [...daemonSetCounts.map(([name]) => column(name, 'integer')), column('Node Selector')],
  (object) => [
    ...daemonSetCounts.map(([, field]) => countAt(object, 'status', field)),
    labelsText(objectAt(object, 'spec', 'template', 'spec', 'nodeSelector')),
  ],
  templateColumns,
  templateCells,
);

/** Describes DaemonSets. */
export const daemonSetKind: GatedKind = (gates) => ({
  group: 'apps',
  kind: 'DaemonSet',
  shortNames: ['ds'],
  categories: ['all'],
  generationFields: ['spec'],
  defaults: daemonSetDefaults,
  prepare,
  prepareForStatusUpdate: (set, old, context) =>
    prepare({ ...set, spec: old['spec'] }, old, context),
  validate: ({ spec }, old) => daemonSetSpec(templateOptions(gates, old))(spec, 'spec'),
  validateUpdate: immutable('spec.selector'),
  validateStatusUpdate: daemonSetStatusErrors,
  warnings: (set, old) => (hasNewTemplate(set, old) ? templateWarnings(gates, set) : []),
  printer: daemonSetPrinter,
});
