/** LimitRanges (k8s: core/validation, core/v1/defaults.go). */
import { invalidField, requiredField } from '../../../machinery/field-error';
import { objectAt, textAt, valueAt, withoutFields } from '../../../machinery/fields';
import type { BuiltinKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { always } from '../validation/change';
import {
  all,
  each,
  fields,
  forbidden,
  object,
  orEmpty,
  textThat,
  untilError,
  when,
  type FieldErrors,
} from '../validation/check';
import { qualifiedName } from '../validation/formats';
import { uniqueBy } from '../validation/lists';
import {
  amountOf,
  containerResourceName,
  isHugePages,
  isNative,
  resourceName,
} from '../validation/quantities';

const LISTS = ['max', 'min', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const;
const TYPES = ['Container', 'PersistentVolumeClaim', 'Pod'];

/** No amount of `low` may exceed that of `high`; the error is reported at `blamed`. */
const ORDER = [
  { low: 'min', high: 'max', blamed: 'min', nouns: ['min', 'max'] },
  {
    low: 'min',
    high: 'defaultRequest',
    blamed: 'defaultRequest',
    nouns: ['min', 'default request'],
  },
  {
    low: 'defaultRequest',
    high: 'max',
    blamed: 'defaultRequest',
    nouns: ['default request', 'max'],
  },
  {
    low: 'defaultRequest',
    high: 'default',
    blamed: 'defaultRequest',
    nouns: ['default request', 'default limit'],
  },
  { low: 'min', high: 'default', blamed: 'default', nouns: ['min', 'default'] },
  { low: 'default', high: 'max', blamed: 'default', nouns: ['default', 'max'] },
] as const;

const names = object((limit, at) => {
  const isOfPods = limit['type'] === 'Pod' || limit['type'] === 'Container';
  const checkName = isOfPods ? containerResourceName : resourceName;
  return LISTS.flatMap((list) =>
    Object.keys(objectAt(limit, list)).flatMap((name) => checkName(name, `${at}.${list}[${name}]`)),
  );
});

const ordered = object((limit, at) =>
  ORDER.flatMap(({ low, high, blamed, nouns }) =>
    Object.keys(objectAt(limit, low)).flatMap((name) => {
      const lower = textAt(limit, low, name);
      const upper = textAt(limit, high, name);
      if (upper === '' || amountOf(lower) <= amountOf(upper)) return [];
      const detail = `${nouns[0]} value ${lower} is greater than ${nouns[1]} value ${upper}`;
      return [invalidField(`${at}.${blamed}[${name}]`, valueAt(limit, blamed, name), detail)];
    }),
  ),
);

const ratios = object((limit, at) =>
  Object.entries(objectAt(limit, 'maxLimitRequestRatio')).flatMap(([name, ratio]) => {
    const reject = (problem: string): FieldErrors => [
      invalidField(
        `${at}.maxLimitRequestRatio[${name}]`,
        ratio,
        `ratio ${textAt(ratio)} is ${problem}`,
      ),
    ];
    const value = Number(amountOf(ratio)) / 1e9;
    if (value < 1) return reject('less than 1');
    const min = valueAt(limit, 'min', name);
    const max = valueAt(limit, 'max', name);
    if (min === undefined || max === undefined) return [];
    const bound = Number(amountOf(max)) / Number(amountOf(min));
    return value > bound ? reject(`greater than max/min = ${bound.toFixed(6)}`) : [];
  }),
);

/** Huge pages and extended resources cannot be overcommitted. */
const noOvercommit = object((limit, at) =>
  Object.keys(objectAt(limit, 'default'))
    .filter((name) => isHugePages(name) || !isNative(name))
    .flatMap((name) => {
      const most = textAt(limit, 'default', name);
      const request = textAt(limit, 'defaultRequest', name);
      if (request === '' || amountOf(request) === amountOf(most)) return [];
      const detail = `default value ${most} must equal to defaultRequest value ${request}`;
      return [invalidField(`${at}.defaultRequest[${name}]`, request, `${detail} in ${name}`)];
    }),
);

const storageBound = object((limit, at) => {
  if (['min', 'max'].some((list) => valueAt(limit, list, 'storage') !== undefined)) return [];
  const detail = 'either minimum or maximum storage value is required, but neither was provided';
  return [requiredField(`${at}.limits`, detail)];
});

const amounts = all(names, ordered, ratios, noOvercommit);
const notForPods = forbidden("may not be specified when `type` is 'Pod'");

const limitItem = all(
  fields({
    type: untilError(
      orEmpty(qualifiedName),
      textThat(
        (type) => type.includes('/') || TYPES.includes(type),
        'must be a standard limit type or fully qualified',
      ),
    ),
  }),
  when(({ type }) => type === 'Pod', fields({ default: notForPods, defaultRequest: notForPods })),
  when(({ type }) => type === 'PersistentVolumeClaim', storageBound),
  object((limit, at) =>
    amounts(
      limit['type'] === 'Pod' ? withoutFields(limit, 'default', 'defaultRequest') : limit,
      at,
    ),
  ),
);

function inherit(list: string, source: string): Fill {
  return (limit) =>
    limit[source] === undefined
      ? limit
      : { ...limit, [list]: { ...objectAt(limit, source), ...objectAt(limit, list) } };
}

const itemDefaults = fill.all(
  fill.when(
    ({ type }) => type === 'Container',
    inherit('default', 'max'),
    inherit('defaultRequest', 'default'),
    inherit('defaultRequest', 'min'),
  ),
  ...LISTS.map((list) => fill.inside(list, fill.roundedAmounts)),
);

/** Describes LimitRanges. */
export const limitRangeKind: BuiltinKind = {
  group: '',
  kind: 'LimitRange',
  shortNames: ['limits'],
  allowCreateOnUpdate: true,
  defaults: fill.inside('spec', fill.each('limits', itemDefaults)),
  defaultsName: true,
  validate: always(fields({ spec: fields({ limits: all(each(limitItem), uniqueBy('type')) }) })),
};
