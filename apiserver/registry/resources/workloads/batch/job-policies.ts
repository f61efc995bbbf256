/** When a Job counts as failed or as succeeded (k8s: batch/validation). */
import {
  fieldError,
  duplicateField,
  invalidField,
  requiredField,
  type FieldError,
} from '../../../../machinery/field-error';
import { listAt, numberAt, valueAt } from '../../../../machinery/fields';
import {
  all,
  atLeast,
  collect,
  each,
  fields,
  isRepeat,
  isUnset,
  maxBytes,
  maxItems,
  number,
  object,
  oneOf,
  required,
  textThat,
  when,
  type Check,
} from '../../validation/check';
import { qualifiedName } from '../../validation/formats';
import { upTo } from '../counts';
import { containerNames } from '../pod/container-lists';
import { countIndexes, indexSet } from './indexes';

const RULES_MAX = 20;

/** An Invalid cause that does not show the value. */
export function invalidWithoutValue(field: string, detail: string): FieldError {
  return fieldError('FieldValueInvalid', field, `Invalid value: ${detail}`);
}

function choice(...values: readonly string[]): Check {
  return required(oneOf(...values), `valid values: ["${values.join('" "')}"]`);
}

const ascendingCodes: Check = (value, at) => {
  const codes = listAt(value).map((code) => numberAt(code) ?? 0);
  if (codes.length === 0) return [invalidField(at, value, 'at least one value is required')];
  const seen = new Set<number>();
  const errors = collect(codes, (code, i) =>
    isRepeat(seen, code) ? [duplicateField(`${at}[${i}]`, code)] : [],
  );
  const isOrdered = codes.every((code, i) => code >= (codes[i - 1] ?? code));
  return isOrdered ? errors : [...errors, invalidField(at, value, 'must be ordered')];
};

const failureRule = all(
  fields({
    action: choice('Count', 'FailIndex', 'FailJob', 'Ignore'),
    onExitCodes: all(
      fields({ operator: choice('In', 'NotIn'), values: all(maxItems(255), ascendingCodes) }),
      when(
        ({ operator }) => operator === 'In',
        fields({ values: each(number((code) => code !== 0, 'must not be 0 for the In operator')) }),
      ),
    ),
    onPodConditions: all(
      maxItems(20),
      each(fields({ type: qualifiedName, status: choice('False', 'True', 'Unknown') })),
    ),
  }),
  object(({ onExitCodes, onPodConditions }, at) => {
    if (isUnset(onExitCodes) !== isUnset(onPodConditions)) return [];
    const detail = isUnset(onExitCodes)
      ? 'specifying one of OnExitCodes and OnPodConditions is required'
      : 'specifying both OnExitCodes and OnPodConditions is not supported';
    return [invalidWithoutValue(at, detail)];
  }),
);

/** Checks the `podFailurePolicy` of a job's spec. */
export const podFailurePolicy = object((spec, at) => {
  const rules = valueAt(spec, 'podFailurePolicy', 'rules');
  if (rules === undefined) return [];
  const names = new Set(containerNames(valueAt(spec, 'template', 'spec')));
  const fitsJob = fields({
    action: textThat(
      (action) => action !== 'FailIndex' || spec['backoffLimitPerIndex'] !== undefined,
      'requires the backoffLimitPerIndex to be set',
    ),
    onExitCodes: fields({
      containerName: textThat(
        (name) => names.has(name),
        'must be one of the container or initContainer names in the pod template',
      ),
    }),
  });
  return all(maxItems(RULES_MAX), each(fitsJob, failureRule))(
    rules,
    `${at}.podFailurePolicy.rules`,
  );
});

function successRule(completions: number): Check {
  return object((rule, at) => {
    const { succeededIndexes, succeededCount } = rule;
    if (succeededIndexes === undefined && succeededCount === undefined) {
      const detail = 'at least one of succeededCount or succeededIndexes must be specified';
      return [requiredField(at, detail)];
    }
    const count =
      typeof succeededIndexes === 'string' ? countIndexes(succeededIndexes, completions) : Infinity;
    return fields({
      succeededIndexes: all(maxBytes(64 * 1024), indexSet('succeededIndexes', completions)),
      succeededCount: all(
        atLeast(0),
        upTo(completions, '(the number of specified completions)'),
        upTo(
          typeof count === 'number' ? count : 0,
          '(the number of indexes in the specified succeededIndexes field)',
        ),
      ),
    })(rule, at);
  });
}

/** Checks the `successPolicy` of an indexed job's spec. */
export const successPolicy = object((spec, at) => {
  if (spec['successPolicy'] === undefined) return [];
  const rules = required(
    all(maxItems(RULES_MAX), each(successRule(numberAt(spec, 'completions') ?? Infinity))),
    'at least one rules must be specified when the successPolicy is specified',
  );
  return rules(valueAt(spec, 'successPolicy', 'rules'), `${at}.successPolicy.rules`);
});
