/** FlowSchemas (k8s: flowcontrol/validation). */
import { invalidField, unsupportedField } from '../../../machinery/field-error';
import type { FieldName } from '../../../machinery/field-names';
import { conditionOf, listAt, objectAt, textAt, textsAt } from '../../../machinery/fields';
import { dnsLabelProblems } from '../../../machinery/name-validation';
import type { KubernetesObject } from '../../../machinery/object';
import type { TablePrinter } from '../../../machinery/table';
import { BOOTSTRAP_FLOW_SCHEMAS, hasSpecOf, isMandatory } from '../../bootstrap/flow-control';
import type { BuiltinKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { ageColumn, ageOf, column, countAt, nameColumn, none } from '../printers/columns';
import { always, validations, type Validation } from '../validation/change';
import {
  all,
  alwaysOneOf,
  each,
  fields,
  forbidden,
  isUnset,
  misplaced,
  number,
  object,
  required,
  text,
  textThat,
  untilError,
  when,
  type Check,
} from '../validation/check';
import { dnsLabel, dnsSubdomain } from '../validation/formats';
import { loneWildcard, uniqueBy } from '../validation/lists';

const VERBS = [
  'create',
  'delete',
  'deletecollection',
  'get',
  'list',
  'patch',
  'proxy',
  'update',
  'watch',
];

/** Accepts `*` alone, or a list that passes `check`. */
function wildcardOr(noun: string, check: Check): Check {
  const alone = loneWildcard(noun);
  return (value, at) => (listAt(value).includes('*') ? alone : check)(value, at);
}

const knownVerbs: Check = (value, at) =>
  textsAt(value).every((verb) => VERBS.includes(verb))
    ? []
    : [unsupportedField(at, listAt(value), VERBS)];
const verbs = required(wildcardOr('verbs', knownVerbs), 'verbs must contain at least one value');

const namespace = text((name) =>
  dnsLabelProblems(name).map(
    (problem) => `each member of this list must be '*' or a DNS-1123 label; ${problem}`,
  ),
);

const resourceRule = all(
  fields({
    verbs,
    apiGroups: required(
      loneWildcard('api groups'),
      'resource rules must supply at least one api group',
    ),
    resources: required(
      loneWildcard('resources'),
      'resource rules must supply at least one resource',
    ),
    namespaces: wildcardOr('namespaces', each(namespace)),
  }),
  when(
    ({ clusterScope }) => clusterScope !== true,
    fields({
      namespaces: required(
        undefined,
        'resource rules that are not cluster scoped must supply at least one namespace',
      ),
    }),
  ),
);

const urlPath = untilError(
  textThat((path) => path !== '', 'must not be empty'),
  textThat((path) => path.startsWith('/'), 'must start with slash'),
  textThat((path) => !path.includes(' '), 'must not contain white-space'),
  textThat((path) => !path.includes('//'), 'must not contain double slash'),
  textThat(
    (path) => !path.replace(/\/\*$/, '').includes('*'),
    'wildcard can only do suffix matching',
  ),
);

const nonResourceRule = fields({
  verbs,
  nonResourceURLs: required(
    wildcardOr('non-resource URLs', each(urlPath)),
    'nonResourceURLs must contain at least one value',
  ),
});

/** The field that subjects of one kind must have, and others must not. */
function member(kind: string, field: FieldName, check: Check): Check {
  const own = required(check, `${field} is required when subject kind is '${kind}'`);
  const foreign = forbidden(`${field} is forbidden when subject kind is not '${kind}'`);
  return object((found, at) =>
    (found['kind'] === kind ? own : foreign)(found[field], `${at}.${field}`),
  );
}

const serviceAccount = fields({
  name: required((name, at) => (name === '*' ? [] : dnsSubdomain(name, at))),
  namespace: required(dnsLabel, 'must specify namespace for service account'),
});

const subject = untilError(
  fields({ kind: alwaysOneOf('Group', 'ServiceAccount', 'User') }),
  all(
    member('ServiceAccount', 'serviceAccount', serviceAccount),
    member('User', 'user', fields({ name: required() })),
    member('Group', 'group', fields({ name: required() })),
  ),
);

const rule = all(
  fields({ subjects: required(each(subject), 'subjects must contain at least one value') }),
  when(
    ({ resourceRules }) => isUnset(resourceRules),
    misplaced(
      'nonResourceRules',
      required(undefined, 'at least one of resourceRules and nonResourceRules has to be non-empty'),
    ),
  ),
  fields({ resourceRules: each(resourceRule), nonResourceRules: each(nonResourceRule) }),
);

const schemaSpec = fields({
  matchingPrecedence: all(
    number((value) => value > 0, 'must be a positive value'),
    number((value) => value <= 10_000, 'must not be greater than 10000'),
  ),
  distinguisherMethod: fields({ type: alwaysOneOf('ByNamespace', 'ByUser') }),
  priorityLevelConfiguration: fields({
    name: required(dnsSubdomain, 'must reference a priority level'),
  }),
  rules: each(rule),
});

const notFirst = number(
  (value) => value !== 1,
  "only the schema named 'exempt' may have matchingPrecedence 1",
);

/** The specs of `exempt` and `catch-all` are fixed. Earlier releases may have stored others. */
export function mandatorySpec(defaults: readonly KubernetesObject[]): Validation {
  return (found, old) => {
    const { name = '' } = found.metadata;
    const fixed = defaults.find((each) => isMandatory(each) && each.metadata.name === name);
    if (fixed === undefined || hasSpecOf(fixed, found) || (old && hasSpecOf(old, found))) return [];
    const spec = objectAt(found, 'spec');
    return [invalidField('spec', spec, `spec of '${name}' must equal the fixed value`)];
  };
}

/** The status of both flow control kinds. */
export const flowControlStatus = fields({
  status: fields({ conditions: all(uniqueBy('type'), each(fields({ type: required() }))) }),
});

const schemaPrinter: TablePrinter = {
  columns: [
    nameColumn,
    column('PriorityLevel'),
    column('MatchingPrecedence'),
    column('DistinguisherMethod'),
    ageColumn,
    column('MissingPL'),
  ],
  cells: (object, nowMs) => [
    object.metadata.name ?? '',
    textAt(object, 'spec', 'priorityLevelConfiguration', 'name'),
    countAt(object, 'spec', 'matchingPrecedence'),
    textAt(object, 'spec', 'distinguisherMethod', 'type') || none,
    ageOf(object, nowMs),
    textAt(conditionOf(object, 'Dangling'), 'status') || '?',
  ],
};

/** Describes FlowSchemas. */
export const flowSchemaKind: BuiltinKind = {
  group: 'flowcontrol.apiserver.k8s.io',
  kind: 'FlowSchema',
  generationFields: ['spec'],
  defaults: fill.inside('spec', fill.nonzero({ matchingPrecedence: 1000 })),
  validate: validations(
    always(
      fields({ spec: schemaSpec }),
      when(
        (schema) => textAt(schema, 'metadata', 'name') !== 'exempt',
        fields({ spec: fields({ matchingPrecedence: notFirst }) }),
      ),
    ),
    mandatorySpec(BOOTSTRAP_FLOW_SCHEMAS),
  ),
  validateStatusUpdate: always(flowControlStatus),
  statusKeepsMetadata: 'wholly',
  printer: schemaPrinter,
};
