/**
 * Validates a CustomResourceDefinition (K89), with Kubernetes' messages and field paths. If all
 * versions have the same schema, columns or subresources, these are validated once at the top
 * level, so errors of a CRD with one version name `spec.validation`, not `spec.versions[0]`.
 */
import type { FeatureGates } from '../../../features';
import {
  forbiddenField,
  invalidField,
  requiredField,
  unsupportedField,
  type FieldError,
} from '../../../machinery/field-error';
import { isTrueAt, objectAt, objectsAt, textAt, textsAt, valueAt } from '../../../machinery/fields';
import { isJsonObject, sameJson } from '../../../machinery/json';
import { dns1035LabelProblems, dnsSubdomainProblems } from '../../../machinery/name-validation';
import type { Json, JsonObject, KubernetesObject } from '../../../machinery/object';
import { RuleCompiler } from '../rules';
import { subschemasOf } from '../subschemas';
import { approvalErrors } from './approval';
import { columnErrors, selectableFieldErrors, subresourceErrors } from './columns';
import { missingNames, nameErrors } from './names';
import { schemaErrors, type SchemaFacts } from './schema';

type Errors = readonly FieldError[];

/** Validates a CRD; `old` is the one that it replaces. */
export function definitionErrors(
  gates: FeatureGates,
  definition: KubernetesObject,
  old?: KubernetesObject,
): Errors {
  const spec = objectAt(definition, 'spec');
  const name = `${textAt(spec, 'names', 'plural')}.${textAt(spec, 'group')}`;
  const { metadata } = definition;
  const nameText = 'must be spec.names.plural+"."+spec.group';
  return [
    ...(old !== undefined || (metadata.name ?? name) === name
      ? []
      : [invalidField('metadata.name', metadata.name, nameText)]),
    ...groupErrors(spec),
    ...versionErrors(spec, old, gates),
    ...missingNames(spec['names'], 'spec.names'),
    ...nameErrors(spec['names'], 'spec.names'),
    ...conversionErrors(spec),
    ...preserveErrors(spec),
    ...(old === undefined ? [] : changeErrors(spec, old)),
    ...unrecordedVersionErrors(definition),
    ...storedVersionErrors(definition, gates),
    ...approvalErrors(textAt(spec, 'group'), metadata.annotations, old?.metadata.annotations),
  ];
}

function groupErrors(spec: JsonObject): Errors {
  const group = textAt(spec, 'group');
  const scope = textAt(spec, 'scope');
  const errors: FieldError[] = [];
  const problems = dnsSubdomainProblems(group);
  if (group === '') errors.push(requiredField('spec.group', ''));
  else if (problems.length > 0) errors.push(invalidField('spec.group', group, problems.join(',')));
  else if (!group.includes('.')) {
    errors.push(invalidField('spec.group', group, 'should be a domain with at least one dot'));
  }
  const scopes = ['Cluster', 'Namespaced'];
  if (scope === '') errors.push(requiredField('spec.scope', ''));
  else if (!scopes.includes(scope)) errors.push(unsupportedField('spec.scope', scope, scopes));
  return errors;
}

function versionErrors(
  spec: JsonObject,
  old: KubernetesObject | undefined,
  gates: FeatureGates,
): Errors {
  const versions = objectsAt(spec, 'versions');
  const errors: FieldError[] = [];
  for (const [i, version] of versions.entries()) {
    const at = `spec.versions[${String(i)}]`;
    const name = textAt(version, 'name');
    if (objectAt(version, 'schema')['openAPIV3Schema'] === undefined) {
      errors.push(requiredField(`${at}.schema.openAPIV3Schema`, ''));
    }
    const problems = dns1035LabelProblems(name);
    if (problems.length > 0) errors.push(invalidField(`${at}.name`, name, problems.join(',')));
    // k8s checks the first version again, under the name of a field that v1beta1 had.
    if (i === 0 && name !== '' && problems.length > 0) {
      errors.push(invalidField('spec.version', name, problems.join(',')));
    }
    errors.push(...deprecationErrors(version, at));
  }
  const shown = versions.map(({ name, served, storage }): Json => ({ name, served, storage }));
  if (new Set(versions.map((version) => textAt(version, 'name'))).size < versions.length) {
    errors.push(invalidField('spec.versions', shown, 'must contain unique version names'));
  }
  if (versions.filter((version) => isTrueAt(version, 'storage')).length !== 1) {
    const text = 'must have exactly one version marked as storage version';
    errors.push(invalidField('spec.versions', shown, text));
  }
  const isUnpruned = [spec, old?.['spec']].every((each) => isTrueAt(each, 'preserveUnknownFields'));
  const before = objectsAt(old, 'spec', 'versions');
  const unchanged = expressionsOf(before);
  const compiler = new RuleCompiler(gates, (text) => (unchanged.has(text) ? 'unchanged' : 'new'));
  return [...errors, ...partErrors(versions, before, { isUnpruned, compiler })];
}

function expressionsOf(versions: readonly JsonObject[]): ReadonlySet<string> {
  const rules = versions
    .flatMap((version) => subschemasOf(valueAt(version, 'schema', 'openAPIV3Schema')))
    .flatMap((schema) => objectsAt(schema, 'x-kubernetes-validations'));
  return new Set(
    rules.flatMap((rule) => [textAt(rule, 'rule'), textAt(rule, 'messageExpression')]),
  );
}

function deprecationErrors(version: JsonObject, at: string): Errors {
  const warning = valueAt(version, 'deprecationWarning');
  if (typeof warning !== 'string') return [];
  const place = `${at}.deprecationWarning`;
  if (!isTrueAt(version, 'deprecated')) {
    return [invalidField(place, warning, 'can only be set for deprecated versions')];
  }
  const problems = [
    ...(warning.length > 256 ? ['must be <= 256 characters long'] : []),
    ...(warning === '' ? ['must not be an empty string'] : []),
    ...(/\p{C}/u.test(warning) ? ['must only contain printable UTF-8 characters'] : []),
  ];
  return problems.map((problem) => invalidField(place, warning, problem));
}

/** A field of a version, and the path at which Kubernetes reports it. */
interface Part {
  readonly version: JsonObject;
  readonly value: Json | undefined;
  readonly at: string;
}

/** One top-level part if all versions have the same value, otherwise one for each version. */
function partsOf(
  versions: readonly JsonObject[],
  name: string,
  sharedName: string,
): readonly Part[] {
  const [first] = versions;
  if (first === undefined) return [];
  if (versions.every((version) => sameJson(version[name], first[name]))) {
    return [{ version: first, value: first[name], at: `spec.${sharedName}` }];
  }
  return versions.map((version, i) => {
    return { version, value: version[name], at: `spec.versions[${String(i)}].${name}` };
  });
}

function partErrors(
  versions: readonly JsonObject[],
  old: readonly JsonObject[],
  facts: Pick<SchemaFacts, 'isUnpruned' | 'compiler'>,
): Errors {
  const hasStatus = (version: JsonObject): boolean =>
    isJsonObject(objectAt(version, 'subresources')['status']);
  const schemas = partsOf(versions, 'schema', 'validation');
  const oldByName = Map.groupBy(old, ({ name }) => name);
  return [
    ...schemas.flatMap(({ version, value, at }) => {
      const schema = objectAt(value)['openAPIV3Schema'];
      if (!isJsonObject(schema)) return [];
      const before = oldByName.get(version['name'])?.[0];
      return schemaErrors(schema, `${at}.openAPIV3Schema`, {
        hasStatus: schemas.length === 1 ? versions.some(hasStatus) : hasStatus(version),
        isOld: before !== undefined && sameJson(before['schema'], value),
        ...facts,
      });
    }),
    ...partsOf(versions, 'subresources', 'subresources').flatMap(({ value, at }) =>
      subresourceErrors(value, at),
    ),
    ...partsOf(versions, 'additionalPrinterColumns', 'additionalPrinterColumns').flatMap(
      ({ value, at }) => columnErrors(value, at),
    ),
    ...partsOf(versions, 'selectableFields', 'selectableFields').flatMap(
      ({ version, value, at }) =>
        value !== undefined && version['schema'] === undefined
          ? [invalidField(at, '', 'may only be set when validations.schema is included')]
          : selectableFieldErrors(value, objectAt(version, 'schema', 'openAPIV3Schema'), at),
    ),
  ];
}

/**
 * Kubernetes moves the schemas and the selectable fields to the top level separately, each if all
 * versions agree. It then finds no schema for the fields if only one of the two has moved.
 */
export function selectableLayoutErrors(definition: KubernetesObject): Errors {
  const versions = objectsAt(definition, 'spec', 'versions');
  const schemas = partsOf(versions, 'schema', 'validation');
  const parts = partsOf(versions, 'selectableFields', 'selectableFields');
  if (parts.length === schemas.length) return [];
  const text =
    parts.length === 1
      ? 'may only be set when validations.schema is included'
      : 'may only be set when `version.schema.openAPIV3Schema` is not included';
  return parts
    .filter(({ version, value }) => objectsAt(value).length > 0 && version['schema'] !== undefined)
    .map(({ at }) => invalidField(at, '', text));
}

function conversionErrors(spec: JsonObject): Errors {
  const strategy = textAt(spec, 'conversion', 'strategy');
  const webhook = valueAt(spec, 'conversion', 'webhook');
  const at = 'spec.conversion';
  if (strategy !== 'Webhook') {
    const text = 'should not be set when strategy is not set to Webhook';
    const errors = Object.keys(objectAt(webhook))
      .filter((name) => !sameJson(valueAt(webhook, name), []))
      .map((name) =>
        forbiddenField(`${at}.${name === 'clientConfig' ? 'webhookClientConfig' : name}`, text),
      );
    if (strategy === 'None') return errors;
    if (strategy === '') return [requiredField(`${at}.strategy`, ''), ...errors];
    return [unsupportedField(`${at}.strategy`, strategy, ['None', 'Webhook']), ...errors];
  }
  if (valueAt(webhook, 'clientConfig') === undefined) {
    const text = 'required when strategy is set to Webhook';
    return [requiredField(`${at}.webhookClientConfig`, text)];
  }
  return [];
}

function preserveErrors(spec: JsonObject): Errors {
  if (!isTrueAt(spec, 'preserveUnknownFields')) return [];
  const text =
    'cannot set to true, set x-kubernetes-preserve-unknown-fields to true in ' +
    'spec.versions[*].schema instead';
  const errors = [invalidField('spec.preserveUnknownFields', true, text)];
  const schemas = objectsAt(spec, 'versions').flatMap((version) =>
    subschemasOf(valueAt(version, 'schema', 'openAPIV3Schema')),
  );
  if (schemas.some((schema) => schema['default'] !== undefined)) {
    const detail = 'must be false in order to use defaults in the schema';
    errors.unshift(invalidField('spec.preserveUnknownFields', true, detail));
  }
  const strategy = textAt(spec, 'conversion', 'strategy');
  if (strategy === 'None') return errors;
  const detail = 'must be None if spec.preserveUnknownFields is true';
  return [invalidField('spec.conversion.strategy', strategy, detail), ...errors];
}

/** Fields that stored objects depend on are immutable. */
function changeErrors(spec: JsonObject, old: KubernetesObject): Errors {
  const isEstablished = objectsAt(old, 'status', 'conditions').some(
    ({ type, status }) => type === 'Established' && status === 'True',
  );
  const paths = [
    ...(isEstablished ? [['scope'], ['names', 'kind']] : []),
    ['group'],
    ['names', 'plural'],
  ];
  return paths
    .filter((path) => !sameJson(valueAt(spec, ...path), valueAt(old, 'spec', ...path)))
    .map((path) => {
      const value = valueAt(spec, ...path);
      return invalidField(`spec.${path.join('.')}`, value, 'field is immutable');
    });
}

/** A version in which objects may still be stored cannot be removed. */
function storedVersionErrors(definition: KubernetesObject, gates: FeatureGates): Errors {
  const names = new Set(
    objectsAt(definition, 'spec', 'versions').map((version) => textAt(version, 'name')),
  );
  return textsAt(definition, 'status', 'storedVersions').flatMap((stored, i) => {
    if (names.has(stored)) return [];
    const advice =
      `missing from spec.versions; ${stored} was previously a storage version, and must remain ` +
      'in spec.versions until a storage migration ensures no data remains persisted in ' +
      `${stored} and removes ${stored} from status.storedVersions`;
    const text = gates.isEnabled('StoredVersionAdvice') ? advice : 'must appear in spec.versions';
    return [invalidField(`status.storedVersions[${String(i)}]`, stored, text)];
  });
}

/** Only the first storage version is recorded, so any further one is an error here too. */
function unrecordedVersionErrors(definition: KubernetesObject): Errors {
  const stored = textsAt(definition, 'status', 'storedVersions');
  if (stored.length === 0) return [];
  const unclaimed = new Set(stored);
  return objectsAt(definition, 'spec', 'versions').flatMap((version) => {
    const name = textAt(version, 'name');
    if (unclaimed.delete(name) || !isTrueAt(version, 'storage')) return [];
    return [invalidField('status.storedVersions', stored, `must have the storage version ${name}`)];
  });
}
