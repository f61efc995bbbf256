/**
 * Fixture for the ownership tests: a schema with a field for each merge strategy, two versions that
 * differ in one field name, and a clock that advances one second per write.
 */
import { isJsonArray, isJsonObject, sameJson } from '../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import type { StructuralSchema } from '../../schema';
import {
  MergeTypes,
  serverSideApply,
  withOwners,
  type OwnedKind,
  type VersionForm,
} from '../index';

const text: StructuralSchema = { type: 'string' };
const number: StructuralSchema = { type: 'integer' };

/** One field for each way to merge. */
const schema: StructuralSchema = {
  type: 'object',
  properties: {
    a: number,
    b: number,
    struct: { type: 'object', properties: { x: number, y: number } },
    labels: { type: 'object', additionalProperties: text },
    whole: {
      type: 'object',
      additionalProperties: text,
      'x-kubernetes-map-type': 'atomic',
    },
    list: { type: 'array', items: number },
    set: { type: 'array', items: text, 'x-kubernetes-list-type': 'set' },
    items: {
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name'],
      items: { type: 'object', properties: { name: text, x: number, y: number } },
    },
    ports: {
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['port', 'protocol'],
      items: {
        type: 'object',
        properties: { port: number, protocol: { ...text, default: 'TCP' }, x: number },
      },
    },
    free: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
    freeWhole: { type: 'object', 'x-kubernetes-map-type': 'atomic' },
    status: { type: 'object', properties: { x: number } },
  },
};

/** The type of that schema. */
export const storyType = new MergeTypes(() => undefined).ofObject(schema);

const same = (object: JsonObject): JsonObject => object;

/** v2 calls `first` what v1 calls `a`. */
const forms: Readonly<Record<string, VersionForm>> = {
  v1: { type: storyType, fromHub: same, toHub: same, marshal: same },
  v2: {
    type: new MergeTypes(() => undefined).ofObject({
      type: 'object',
      properties: { ...schema.properties, first: number },
    }),
    fromHub: ({ a, ...rest }) => (a === undefined ? rest : { ...rest, first: a }),
    marshal: same,
    toHub: ({ first, ...rest }) => (first === undefined ? rest : { ...rest, a: first }),
  },
};

const kind: OwnedKind = {
  version: (apiVersion) => forms[apiVersion],
  writes: (field) => field !== 'status',
};

/** Options of one write. */
interface Writer {
  readonly manager?: string;
  readonly version?: string;
  readonly isForced?: boolean;
  readonly subresource?: string;
}

/** One object and a sequence of writes to it, a second apart. */
export class Story {
  object: KubernetesObject = { metadata: {} };
  #seconds = 0;

  /** Applies a configuration. Returns the conflict's message, or undefined on success. */
  async apply(
    manager: string,
    configuration: JsonObject,
    writer: Writer = {},
  ): Promise<string | undefined> {
    const apiVersion = writer.version ?? 'v1';
    const form = forms[apiVersion];
    if (form === undefined) throw new Error(apiVersion);
    const { subresource = '', isForced = false } = writer;
    const owner = { manager, operation: 'Apply', apiVersion, subresource } as const;
    const request = { kind, form, owner, now: this.#now(), isForced };
    try {
      const object = await serverSideApply({ ...request, configuration }, this.object);
      this.object = object as KubernetesObject;
      return undefined;
    } catch (error) {
      if (!isApiError(error, 'Conflict')) throw error;
      return error.message;
    }
  }

  /** Overwrites fields. A value of undefined removes the field. */
  async update(manager: string, fields: JsonObject, writer: Writer = {}): Promise<void> {
    const { version: apiVersion = 'v1', subresource = '' } = writer;
    const owner = { manager, operation: 'Update', apiVersion, subresource } as const;
    const isNew = Object.keys(this.object).length === 1;
    const metadata = { ...this.object.metadata, ...(fields['metadata'] as JsonObject) };
    const object = without({ ...this.object, ...fields, metadata });
    const old = isNew ? undefined : this.object;
    this.object = await withOwners({ kind, owner, now: this.#now() }, old, object);
  }

  /** The `fieldsV1` of each of a manager's entries. */
  owned(manager: string): readonly Json[] {
    return this.entries
      .filter((entry) => entry['manager'] === manager)
      .map(({ fieldsV1 }) => fieldsV1 ?? null);
  }

  get entries(): readonly JsonObject[] {
    return (this.object.metadata['managedFields'] ?? []) as readonly JsonObject[];
  }

  /** The object without metadata. */
  get fields(): JsonObject {
    return without({ ...this.object, metadata: undefined });
  }

  #now(): string {
    this.#seconds += 1;
    return formatTime(this.#seconds * 1000);
  }
}

function without<Value extends JsonObject>(object: Value): Value {
  return Object.fromEntries(
    Object.entries(object).filter(([, each]) => each !== undefined),
  ) as Value;
}

/** The object with its entries sorted and their timestamps removed. */
export function timeless(object: KubernetesObject): Json {
  const entries = (object.metadata['managedFields'] ?? []) as readonly JsonObject[];
  const managedFields = entries
    .map((entry) => JSON.stringify({ ...entry, time: undefined }))
    .sort();
  return { ...object, metadata: { ...object.metadata, managedFields } };
}

/** Sorts all lists, whose real order depends on the order of the writes. */
export function unordered(value: Json): Json {
  if (isJsonArray(value)) {
    return value
      .map(unordered)
      .toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  }
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([k, v]) => [k, unordered(v ?? null)]));
}

/** Whether every field of a set exists in the value. */
export function isThere(value: Json | undefined, set: JsonObject): boolean {
  return Object.entries(set).every(([name, below]) => {
    if (name === '.') return true;
    const found = childNamed(value, name);
    return found !== undefined && isThere(found, below as JsonObject);
  });
}

function childNamed(value: Json | undefined, name: string): Json | undefined {
  const rest = name.slice(2);
  if (name.startsWith('f:')) return isJsonObject(value) ? value[rest] : undefined;
  const wanted = JSON.parse(rest) as Json;
  if (!isJsonArray(value)) return undefined;
  if (name.startsWith('v:')) return value.find((item) => sameJson(item, wanted));
  const keys = Object.entries(wanted as JsonObject);
  return value.find((item) => keys.every(([k, v]) => sameJson((item as JsonObject)[k], v)));
}
