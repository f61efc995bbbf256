/** The types of ObjectMeta's fields, for embedded resources that have not been decoded. */
import { fieldErrorsText, invalidField, type FieldError } from '../../../machinery/field-error';
import type { JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import { validateValue } from '../values';

// Go's decoder accepts null for every type.
const text: StructuralSchema = { type: 'string', nullable: true };
const time: StructuralSchema = { ...text, format: 'date-time' };
const integer: StructuralSchema = { type: 'integer', nullable: true };
const flag: StructuralSchema = { type: 'boolean', nullable: true };
const textMap: StructuralSchema = { type: 'object', nullable: true, additionalProperties: text };

function listOf(items: StructuralSchema): StructuralSchema {
  return { type: 'array', nullable: true, items };
}

function struct(properties: Readonly<Record<string, StructuralSchema>>): StructuralSchema {
  return { type: 'object', nullable: true, properties };
}

const OBJECT_META = struct({
  name: text,
  generateName: text,
  namespace: text,
  selfLink: text,
  uid: text,
  resourceVersion: text,
  generation: integer,
  creationTimestamp: time,
  deletionTimestamp: time,
  deletionGracePeriodSeconds: integer,
  labels: textMap,
  annotations: textMap,
  finalizers: listOf(text),
  ownerReferences: listOf(
    struct({
      apiVersion: text,
      kind: text,
      name: text,
      uid: text,
      controller: flag,
      blockOwnerDeletion: flag,
    }),
  ),
  managedFields: listOf(
    struct({
      manager: text,
      operation: text,
      apiVersion: text,
      time,
      fieldsType: text,
      subresource: text,
    }),
  ),
});

/** One error if the metadata of the resource at this path could not be decoded. */
export function metadataTypeErrors({ metadata }: JsonObject, at: string): readonly FieldError[] {
  const errors = metadata === undefined ? [] : validateValue(OBJECT_META, metadata);
  if (errors.length === 0) return [];
  const field = at === '' ? 'metadata' : `${at}.metadata`;
  return [invalidField(field, metadata, fieldErrorsText(errors))];
}
