/**
 * One object in the watch cache: its bytes, plus the labels and fields that selectors use, so that
 * filtering needs no parsing. The parsed object is not kept.
 */
import type { Revision } from '../../store/index';
import type { KubernetesObject } from '../machinery/object';
import {
  nameOfPath,
  namespaceOfPath,
  shardHash,
  type EncodedObject,
  type ObjectAttributes,
  type SelectableField,
  type ShardField,
} from '../storage/index';

const NO_LABELS: Readonly<Record<string, string>> = {};

/** A resource's selectable fields outside `metadata`, and their indexes in an entry's values. */
export class FieldSchema {
  readonly extra: readonly SelectableField[];
  readonly places: ReadonlyMap<string, number>;
  #last = { namespace: '', hash: shardHash('') };

  constructor(selectable: readonly SelectableField[]) {
    this.extra = selectable.filter(({ name }) => !name.startsWith('metadata.'));
    this.places = new Map(this.extra.map(({ name }, place) => [name, place]));
  }

  /** A list asks in key order, so remembering one namespace spares nearly all hashing. */
  namespaceHash(namespace: string): bigint {
    if (namespace !== this.#last.namespace) this.#last = { namespace, hash: shardHash(namespace) };
    return this.#last.hash;
  }
}

/** A cached object. Immutable: a change makes a new one. */
export class CacheEntry implements ObjectAttributes {
  readonly object: EncodedObject;
  readonly labels: Readonly<Record<string, string>>;
  readonly #schema: FieldSchema;
  readonly #uidHash: bigint;
  /** One value per extra field; undefined if the resource has none. */
  readonly #values: readonly string[] | undefined;

  constructor(object: EncodedObject, parsed: KubernetesObject, schema: FieldSchema) {
    this.object = object;
    this.labels = parsed.metadata.labels ?? NO_LABELS;
    this.#schema = schema;
    this.#uidHash = shardHash(parsed.metadata.uid ?? '');
    this.#values =
      schema.extra.length === 0 ? undefined : schema.extra.map((field) => field.valueOf(parsed));
  }

  get path(): string {
    return this.object.path;
  }

  get revision(): Revision {
    return this.object.revision;
  }

  /** The entry serves as its own field map, which saves one allocation per cached object. */
  get fields(): Pick<CacheEntry, 'get'> {
    return this;
  }

  hashOf(field: ShardField): bigint {
    return field === 'uid' ? this.#uidHash : this.#schema.namespaceHash(namespaceOfPath(this.path));
  }

  /** The value of a selectable field; undefined for one the resource does not have. */
  get(field: string): string | undefined {
    if (field === 'metadata.name') return nameOfPath(this.path);
    if (field === 'metadata.namespace') return namespaceOfPath(this.path);
    const place = this.#schema.places.get(field);
    return place === undefined ? undefined : this.#values?.[place];
  }
}
