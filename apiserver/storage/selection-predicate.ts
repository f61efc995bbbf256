/**
 * Which objects of a resource a request wants (K24): labels, fields and shard, and the parts of
 * an object that decide it. The watch cache keeps these parts beside the bytes, so that a list by
 * label parses nothing and reads nothing else (K23).
 */
import {
  exactName,
  exactNamespace,
  type FieldRequirement,
  type SelectableField,
} from '../machinery/field-selector';
import { labelsSatisfy, type LabelRequirement } from '../machinery/label-selector';
import type { KubernetesObject } from '../machinery/object';
import { hasHash, shardHash, type Shard, type ShardField } from './shard';

export type { FieldRequirement, LabelRequirement, SelectableField };

/** The labels and fields of one object that selectors use. */
export interface ObjectAttributes {
  readonly labels: Readonly<Record<string, string>>;
  /** The values of the resource's selectable fields, by name; empty text for absent ones. */
  readonly fields: { get(name: string): string | undefined };
  hashOf(field: ShardField): bigint;
}

/** A parsed selection. All terms must hold. */
export interface SelectionPredicate {
  readonly labels: readonly LabelRequirement[];
  readonly fields: readonly FieldRequirement[];
  readonly shard: Shard | undefined;
  /** Whether nothing is filtered out. */
  readonly isEverything: boolean;
  /** The name that `metadata.name=x` asks for: the list is a point read (K5), see K27. */
  readonly name: string | undefined;
  /** The namespace that `metadata.namespace=x` asks for, if it can exist. */
  readonly namespace: string | undefined;
  matches(object: KubernetesObject): boolean;
  matchesAttributes(attributes: ObjectAttributes): boolean;
}

const NO_LABELS: Readonly<Record<string, string>> = {};

/** Extracts the labels and selectable fields of an object. */
export function attributesOf(
  object: KubernetesObject,
  selectable: readonly SelectableField[],
): ObjectAttributes {
  const fields = new Map<string, string>();
  for (const field of selectable) fields.set(field.name, field.valueOf(object));
  const { labels = NO_LABELS, uid = '', namespace = '' } = object.metadata;
  return { labels, fields, hashOf: (field) => shardHash(field === 'uid' ? uid : namespace) };
}

/** A predicate of parsed terms over a resource's selectable fields. */
export function selectionPredicate(terms: {
  readonly labels: readonly LabelRequirement[];
  readonly fields: readonly FieldRequirement[];
  readonly shard?: Shard | undefined;
  readonly selectable: readonly SelectableField[];
}): SelectionPredicate {
  const { labels, fields, shard, selectable } = terms;
  const matchesLabels = (values: Readonly<Record<string, string>>): boolean =>
    labels.every((requirement) => labelsSatisfy(values, requirement));
  const matchesAttributes = (attributes: ObjectAttributes): boolean =>
    (shard === undefined || hasHash(shard, attributes.hashOf(shard.field))) &&
    matchesLabels(attributes.labels) &&
    fields.every(
      ({ field, operator, value }) =>
        ((attributes.fields.get(field) ?? '') === value) === (operator === 'equal'),
    );
  return {
    labels,
    fields,
    shard,
    isEverything: labels.length === 0 && fields.length === 0 && shard === undefined,
    name: exactName(fields),
    namespace: exactNamespace(fields),
    matches: (object) => matchesAttributes(attributesOf(object, selectable)),
    matchesAttributes,
  };
}

/** The predicate that selects everything. */
export const everything: SelectionPredicate = selectionPredicate({
  labels: [],
  fields: [],
  selectable: [],
});
