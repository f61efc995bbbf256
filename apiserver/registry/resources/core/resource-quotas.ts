/** ResourceQuotas (k8s: core/validation, registry/core/resourcequota). */
import { invalidField } from '../../../machinery/field-error';
import { listAt, objectAt, textAt, textsAt, valueAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer, scalarText } from '../printers/columns';
import { always, immutableValue, type ChangeCheck, type Validation } from '../validation/change';
import {
  all,
  eachEntry,
  eachUnindexed,
  fields,
  invalidIfSet,
  object,
  required,
  textThat,
  when,
} from '../validation/check';
import { listThat } from '../validation/lists';
import { amountErrors, amountOf, quotaResourceName } from '../validation/quantities';

const POD_RESOURCES = /^(pods|((requests|limits)\.)?(cpu|memory))$/;

/** The standard resources that a quota may limit, by scope. */
const SCOPES: ReadonlyMap<string, RegExp> = new Map([
  ['BestEffort', /^pods$/],
  ['CrossNamespacePodAffinity', POD_RESOURCES],
  ['NotBestEffort', POD_RESOURCES],
  ['NotTerminating', POD_RESOURCES],
  ['PriorityClass', POD_RESOURCES],
  ['Terminating', POD_RESOURCES],
  ['VolumeAttributesClass', /^(persistentvolumeclaims|requests\.storage)$/],
]);

const limits = eachEntry((name, amount, at) => [
  ...quotaResourceName(name, at),
  ...amountErrors(name, amount, at),
]);

function scopeProblems(scopes: readonly string[], spec: JsonObject): readonly string[] {
  const standard = Object.keys(objectAt(spec, 'hard')).filter(
    (name) => !name.includes('/') && quotaResourceName(name, '').length === 0,
  );
  const problems: string[] = [];
  const used = [...SCOPES].filter(([scope]) => scopes.includes(scope));
  if (used.some(([, allowed]) => standard.some((name) => !allowed.test(name)))) {
    problems.push('unsupported scope applied to resource');
  }
  if (
    ['BestEffort', 'Terminating'].some(
      (scope) => scopes.includes(scope) && scopes.includes(`Not${scope}`),
    )
  ) {
    problems.push('conflicting scopes');
  }
  return problems;
}

const hasOperator =
  (...operators: readonly string[]) =>
  (expression: JsonObject): boolean =>
    operators.includes(textAt(expression, 'operator'));

const existsOnly =
  "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, " +
  'ResourceQuotaScopeNotTerminating, ResourceQuotaScopeBestEffort, ' +
  'ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity';

const scopeExpression = all(
  when(
    ({ scopeName }) => SCOPES.has(textAt(scopeName)) && !textAt(scopeName).endsWith('Class'),
    fields({ operator: textThat((operator) => operator === 'Exists', existsOnly) }),
  ),
  when(
    hasOperator('In', 'NotIn'),
    fields({
      values: required(
        undefined,
        "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector",
      ),
    }),
  ),
  when(
    hasOperator('Exists', 'DoesNotExist'),
    fields({
      values: invalidIfSet(
        "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector",
      ),
    }),
  ),
  fields({
    operator: textThat(
      (operator) => ['In', 'NotIn', 'Exists', 'DoesNotExist'].includes(operator),
      'not a valid selector operator',
    ),
  }),
);

const scopesFit = object((spec, at) => {
  const selected = listAt(spec, 'scopeSelector', 'matchExpressions').map((item) =>
    textAt(item, 'scopeName'),
  );
  return [
    ...scopeProblems(textsAt(spec, 'scopes'), spec).map((problem) =>
      invalidField(`${at}.scopes`, spec['scopes'], problem),
    ),
    ...scopeProblems(selected, spec).map((problem) =>
      invalidField(`${at}.scopeSelector.matchExpressions`, spec['scopeSelector'], problem),
    ),
  ];
});

function specErrors(hasClassScope: boolean): Validation {
  const isKnown = (scope: string): boolean =>
    SCOPES.has(scope) && (hasClassScope || scope !== 'VolumeAttributesClass');
  const expression = all(
    fields({ scopeName: textThat(isKnown, 'unsupported scope') }),
    scopeExpression,
  );
  const spec = fields({
    hard: limits,
    scopes: listThat((scopes) => textsAt(scopes).every(isKnown), 'unsupported scope'),
    scopeSelector: fields({ matchExpressions: eachUnindexed(expression) }),
  });
  return always(fields({ spec: all(spec, scopesFit) }));
}

const scopesUnchanged: ChangeCheck = (quota, old) => {
  const [scopes, before] = [quota, old].map((found) =>
    [...new Set(textsAt(found, 'spec', 'scopes'))].sort(),
  );
  return sameJson(scopes, before)
    ? []
    : immutableValue(valueAt(quota, 'spec', 'scopes'), 'spec.scopes');
};

function requestAboveLimitWarnings(hard: JsonObject): readonly string[] {
  return ['cpu', 'memory', 'ephemeral-storage'].flatMap((resource) => {
    const isBare = resource !== 'ephemeral-storage' && hard[`requests.${resource}`] === undefined;
    const request = isBare ? resource : `requests.${resource}`;
    const limit = `limits.${resource}`;
    if (hard[limit] === undefined || amountOf(hard[request]) <= amountOf(hard[limit])) return [];
    const shown = (name: string): string => `${name} (${textAt(hard, name)})`;
    return [`ResourceQuota ${shown(request)} should be less than ${shown(limit)}`];
  });
}

const rounded = fill.all(
  fill.inside('hard', fill.roundedAmounts),
  fill.inside('used', fill.roundedAmounts),
);

const quotaPrinter = printer([column('Request'), column('Limit')], (object) => {
  const used = objectAt(object, 'status', 'used');
  const hard = Object.entries(objectAt(object, 'status', 'hard')).sort();
  const text = ([name, most]: [string, Json | undefined]): string =>
    `${name}: ${scalarText(used[name]) || '0'}/${scalarText(most)}`;
  const isLimit = ([name]: [string, unknown]): boolean => name.startsWith('limits.');
  return [
    hard
      .filter((each) => !isLimit(each))
      .map(text)
      .join(', '),
    hard.filter(isLimit).map(text).join(', '),
  ];
});

function lastToSecond<Item>(items: readonly Item[]): readonly Item[] {
  return [...items.slice(0, 1), ...items.slice(-1), ...items.slice(1, -1)];
}

const ageSecondPrinter: TablePrinter = {
  columns: lastToSecond(quotaPrinter.columns),
  cells: (quota, nowMs) => lastToSecond(quotaPrinter.cells(quota, nowMs)),
};

/** Describes ResourceQuotas. */
export const resourceQuotaKind: GatedKind = (gates) => ({
  group: '',
  kind: 'ResourceQuota',
  shortNames: ['quota'],
  returnsDeletedObject: true,
  defaults: fill.all(fill.inside('spec', rounded), fill.inside('status', rounded)),
  validate: specErrors(gates.isEnabled('VolumeAttributesClassScope')),
  validateUpdate: scopesUnchanged,
  validateStatusUpdate: always(fields({ status: fields({ hard: limits, used: limits }) })),
  warnings: (quota, old) =>
    old === undefined && gates.isEnabled('QuotaRequestWarnings')
      ? requestAboveLimitWarnings(objectAt(quota, 'spec', 'hard'))
      : [],
  printer: gates.isEnabled('QuotaAgeColumnLast') ? quotaPrinter : ageSecondPrinter,
});
