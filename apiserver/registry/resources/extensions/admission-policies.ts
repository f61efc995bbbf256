/** Validating and mutating admission policies (k8s: admissionregistration/validation). */
import { RESERVED_WORDS, type Type } from '../../../cel';
import { requiredField } from '../../../machinery/field-error';
import type { FieldName } from '../../../machinery/field-names';
import { listAt, objectAt, textAt } from '../../../machinery/fields';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { Json } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import { always } from '../validation/change';
import {
  all,
  each,
  eachUnindexed,
  fields,
  invalidIfSet,
  isUnset,
  object,
  oneOf,
  required,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../validation/check';
import { conditions } from '../validation/conditions';
import { qualifiedName } from '../validation/formats';
import { listThat, uniqueBy } from '../validation/lists';
import {
  celExpression,
  nonBlank,
  typeOfVariable,
  withExpressions,
  type WriteEnvironment,
} from './admission-expressions';
import {
  admissionConfiguration,
  matchConditions,
  matchDefaults,
  matchResources,
} from './admission-matching';

const CEL_KEYWORDS = [...RESERVED_WORDS, 'false', 'in', 'null', 'true'];
const AUDIT_EXPRESSION_BYTES_MAX = 5 * 1024;

const apiVersion = text((value) => {
  const [version = '', group = '', ...surplus] = value.split('/').reverse();
  if (surplus.length > 0) return [`unexpected GroupVersion string: ${value}`];
  return [
    ...(group === '' ? [] : dnsSubdomainProblems(group)),
    ...(version === '' ? ['version must be specified'] : dns1035LabelProblems(version)),
  ];
});

const kind = text((value) =>
  dns1035LabelProblems(value.toLowerCase()).map(
    (problem) => `may have mixed case, but should otherwise match: ${problem}`,
  ),
);

const identifier = textThat(
  (name) => /^[a-z_]\w*$/i.test(name) && !CEL_KEYWORDS.includes(name),
  'must be a valid CEL identifier',
);

/** Each variable sees those before it. */
function variables(environment: WriteEnvironment): Check {
  return (value, at) => {
    const earlier = new Map<string, Type>();
    const variable = fields({
      name: nonBlank(identifier, 'name is not specified'),
      expression: nonBlank(
        celExpression({ ...environment, variables: earlier }),
        'expression is not specified',
      ),
    });
    return listAt(value).flatMap((item, i) => {
      const errors = variable(item, `${at}[${i}]`);
      declare(item, earlier, environment);
      return errors;
    });
  };
}

function declare(variable: Json, known: Map<string, Type>, base: WriteEnvironment): void {
  const source = textAt(variable, 'expression');
  if (source.trim() === '') return;
  known.set(textAt(variable, 'name'), typeOfVariable({ ...base, variables: known }, source));
}

function declaredVariables(spec: Json, base: WriteEnvironment): ReadonlyMap<string, Type> {
  const known = new Map<string, Type>();
  for (const variable of listAt(spec, 'variables')) declare(variable, known, base);
  return known;
}

function commonSpec(environment: WriteEnvironment): Check {
  return fields({
    failurePolicy: oneOf('Fail', 'Ignore'),
    paramKind: fields({ apiVersion: required(apiVersion), kind: required(kind) }),
    matchConstraints: required(all(matchResources, fields({ resourceRules: required() }))),
    matchConditions: matchConditions(environment),
    variables: variables(environment),
  });
}

const notWhiteSpace = textThat((value) => value.trim() !== '', 'must be non-empty if specified');

function validation(environment: WriteEnvironment): Check {
  return fields({
    expression: nonBlank(celExpression(environment, 'bool'), 'expression is not specified'),
    messageExpression: untilError(
      notWhiteSpace,
      celExpression({ ...environment, hasAuthorizer: false }, 'string'),
    ),
    message: all(
      notWhiteSpace,
      textThat((message) => !/[\n\r]/.test(message.trim()), 'must not contain line breaks'),
    ),
    reason: oneOf('Forbidden', 'Invalid', 'RequestEntityTooLarge'),
  });
}

const shortExpression: Check = (value, at) =>
  Buffer.byteLength(textAt(value).trim()) > AUDIT_EXPRESSION_BYTES_MAX
    ? [requiredField(at, `must not exceed ${AUDIT_EXPRESSION_BYTES_MAX} bytes in length`)]
    : [];

function auditAnnotations(policyName: string, environment: WriteEnvironment): Check {
  const annotation = fields({
    key: (key, at) => qualifiedName(`${policyName}/${textAt(key)}`, at),
    valueExpression: nonBlank(
      untilError(shortExpression, celExpression(environment, 'string', 'null_type')),
      'valueExpression is not specified',
    ),
  });
  return all(
    listThat((items) => items.length <= 20, 'must not have more than 20 auditAnnotations'),
    each(annotation),
    uniqueBy('key'),
  );
}

const eitherList = required(
  undefined,
  'validations or auditAnnotations must contain at least one item',
);

const validatingPolicy = (write: WriteEnvironment): Check =>
  object((policy) => {
    const spec = objectAt(policy, 'spec');
    const base = { ...write, hasParams: spec['paramKind'] !== undefined };
    const environment = { ...base, variables: declaredVariables(spec, base) };
    const lists =
      isUnset(spec['validations']) && isUnset(spec['auditAnnotations'])
        ? { validations: eitherList, auditAnnotations: eitherList }
        : {
            validations: each(validation(environment)),
            auditAnnotations: auditAnnotations(textAt(policy, 'metadata', 'name'), environment),
          };
    return all(commonSpec(base), fields(lists))(spec, 'spec');
  });

const defaults = fill.inside(
  'spec',
  fill.absent({ failurePolicy: 'Fail' }),
  fill.inside('matchConstraints', matchDefaults),
);

/** A JSONPath: names, with subscripts whose brackets are closed. */
const fieldRef = textThat(
  (path) => /^[\w\s.@$"'[+-]/.test(path) && path.lastIndexOf('[') <= path.lastIndexOf(']'),
  'invalid JSONPath',
);

function policyPrinter(name: string, field: string): TablePrinter {
  return printer([column(name, 'integer'), column('ParamKind')], (object) => {
    const kind = objectAt(object, 'spec', 'paramKind');
    const version = textAt(kind, 'apiVersion');
    const hasKind = textAt(kind, 'kind') !== '';
    return [
      listAt(object, 'spec', field).length,
      hasKind ? `${version}/${textAt(kind, 'kind')}` : '<unset>',
    ];
  });
}

/** Describes ValidatingAdmissionPolicies. */
export const validatingPolicyKind: GatedKind = (gates) => ({
  ...admissionConfiguration(gates),
  kind: 'ValidatingAdmissionPolicy',
  generationFields: ['spec'],
  defaults,
  validate: withExpressions(gates, validatingPolicy),
  validateStatusUpdate: always(
    fields({
      status: fields({
        typeChecking: fields({
          expressionWarnings: each(fields({ warning: required(), fieldRef: nonBlank(fieldRef) })),
        }),
        conditions,
      }),
    }),
  ),
  statusKeepsMetadata: true,
  allowCreateOnStatusApply: true,
  printer: policyPrinter('Validations', 'validations'),
});

function patchOfType(type: string, field: FieldName, other: FieldName, expression: Check): Check {
  return when(
    ({ patchType }) => patchType === type,
    fields({
      [field]: required(
        fields({ expression: nonBlank(expression) }),
        `must be specified when patchType is ${type}`,
      ),
      [other]: invalidIfSet(`must not be specified when patchType is ${type}`),
    }),
  );
}

function mutation(environment: WriteEnvironment): Check {
  const configuration = celExpression(environment, 'Object');
  const operations = celExpression(environment, 'list(JSONPatch)');
  return all(
    fields({ patchType: required(oneOf('ApplyConfiguration', 'JSONPatch')) }),
    patchOfType('ApplyConfiguration', 'applyConfiguration', 'jsonPatch', configuration),
    patchOfType('JSONPatch', 'jsonPatch', 'applyConfiguration', operations),
  );
}

/** A deletion has no object to mutate. */
export const mutableOperations = fields({
  resourceRules: eachUnindexed(
    fields({ operations: eachUnindexed(oneOf('*', 'CONNECT', 'CREATE', 'UPDATE')) }),
  ),
});

const mutatingSpec = (write: WriteEnvironment): Check =>
  object((spec, at) => {
    const base = { ...write, hasParams: spec['paramKind'] !== undefined };
    const environment = { ...base, hasPatchTypes: true, variables: declaredVariables(spec, base) };
    const own = fields({
      matchConstraints: mutableOperations,
      mutations: required(each(mutation(environment)), 'mutations must contain at least one item'),
      reinvocationPolicy: required(oneOf('IfNeeded', 'Never')),
    });
    return all(commonSpec(base), own)(spec, at);
  });

/** Describes MutatingAdmissionPolicies. */
export const mutatingPolicyKind: GatedKind = (gates) => ({
  ...admissionConfiguration(gates),
  kind: 'MutatingAdmissionPolicy',
  generationFields: ['spec'],
  defaults,
  validate: withExpressions(gates, (write) => fields({ spec: mutatingSpec(write) })),
  printer: policyPrinter('Mutations', 'mutations'),
});
