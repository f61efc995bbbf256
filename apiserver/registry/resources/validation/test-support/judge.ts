/** Runs a built-in resource's validation on a body, and returns the message a client would see. */
import { readApiFile } from '../../../../../base/node';
import type { FieldError } from '../../../../machinery/field-error';
import type { JsonObject, KubernetesObject } from '../../../../machinery/object';
import { invalid } from '../../../../machinery/status';
import { decodeTyped, loadBuiltinTypes } from '../../../../schema';
import type { ResourceDefinition } from '../../../resource';
import { validateMetadata } from '../../../validate-metadata';
import { builtinResources } from '../../index';

/** The built-in types as they are served. */
export const types = loadBuiltinTypes({
  resources: JSON.parse(readApiFile('resources.json')) as unknown,
  schemas: () => JSON.parse(readApiFile('schemas.json')) as unknown,
  messages: () => JSON.parse(readApiFile('proto.json')) as unknown,
});

/** Every resource whose objects are stored. */
export const storedResources = builtinResources(types).filter((each) => each.strategy.isStored);

const context = {
  now: '',
  gates: types.gates,
  user: { name: 'jane', uid: '', groups: [], extra: {} },
};

/** The resource of this plural name. */
export function find(name: string): ResourceDefinition {
  const found = storedResources.find((each) => each.resource === name);
  if (found === undefined) throw new Error(`no resource ${name}`);
  return found;
}

/** The object as it reaches validation: decoded, with defaults, prepared. */
export function complete(definition: ResourceDefinition, body: JsonObject): KubernetesObject {
  const decoded = decodeTyped(types, definition, body);
  if (decoded.kind === 'invalid') throw new Error(decoded.message);
  const [unknown] = decoded.unknownFields;
  if (unknown !== undefined) throw new Error(`${definition.resource} has no ${unknown}`);
  const object = decoded.object as KubernetesObject;
  const given = (body['metadata'] ?? {}) as KubernetesObject['metadata'];
  const namespace = definition.isNamespaced ? { namespace: 'default' } : {};
  const identified = { ...object, metadata: { name: 'x', uid: 'u', ...namespace, ...given } };
  const stored = definition.conversion?.toStored(identified) ?? identified;
  return definition.strategy.prepareForCreate(definition.strategy.applyDefaults(stored), context);
}

/** The validation message without its common prefix; empty if the object is valid. */
export function refusal(definition: ResourceDefinition, body: JsonObject): string {
  const object = complete(definition, body);
  const errors = [...validateMetadata(definition, object), ...definition.strategy.validate(object)];
  return textOf(definition, errors);
}

/** The validation message for an update; empty if it is valid. */
export function changeRefusal(
  definition: ResourceDefinition,
  before: JsonObject,
  after: JsonObject,
): string {
  const { strategy } = definition;
  const old = complete(definition, before);
  const object = strategy.prepareForUpdate(complete(definition, after), old, context);
  return textOf(definition, [
    ...strategy.validate(object, old),
    ...strategy.validateUpdate(object, old),
  ]);
}

/** The validation message for a write through `/status`; empty if it is valid. */
export function statusRefusal(definition: ResourceDefinition, body: JsonObject): string {
  const object = { ...complete(definition, body), status: body['status'] ?? {} };
  return textOf(definition, definition.strategy.validateStatusUpdate(object, object));
}

function textOf(definition: ResourceDefinition, errors: readonly FieldError[]): string {
  if (errors.length === 0) return '';
  const causes = errors.map((error) => ({ ...error }));
  return invalid(definition, 'x', causes).message.replace(/^.*? is invalid: /, '');
}
