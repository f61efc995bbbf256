/** `apply`, `get`, `list` and `delete` of a test's handle: their types and argument checks. */
import { fileURLToPath } from 'node:url';
import {
  BOOLEAN,
  checkFields,
  isOptions,
  oneOf,
  required,
  show,
  STRING,
  type Rule,
} from '../../base/arguments/check-fields';
import type { Manifest } from '../manifests/manifest';
import type * as reading from '../manifests/read-manifests';
import type { ApplyOptions, DeleteOptions, ObjectClient } from './object-client';
import {
  isNamedObject,
  targetOf,
  type AnyObject,
  type CollectionTarget,
  type NamedObject,
  type ObjectTarget,
} from './object-target';

/** Selects the objects of `list`. */
export interface ListTarget extends CollectionTarget {
  readonly fieldSelector?: string;
}

/** Ordinary requests. A failure response rejects with an error that has `status` and `reason`. */
export interface ObjectCalls {
  /** Applies files, folders, YAML or JSON text and objects. Resolves with the stored objects. */
  apply<T = AnyObject>(
    sources: string | URL | readonly (string | URL | object)[],
    options?: ApplyOptions,
  ): Promise<T[]>;
  /** A forced server-side apply. Resolves with the stored object. */
  apply<T = AnyObject>(object: object, options?: ApplyOptions): Promise<T>;
  /** Rejects if the object does not exist. */
  get<T = AnyObject>(target: ObjectTarget | NamedObject): Promise<T>;
  list<T = AnyObject>(target: ListTarget): Promise<T[]>;
  /** Rejects if the object does not exist. It does not wait for finalizers. */
  delete(target: ObjectTarget | NamedObject, options?: DeleteOptions): Promise<void>;
}

const SECONDS: Rule = {
  expected: 'a whole number of seconds',
  accepts: (value) => Number.isInteger(value) && Number(value) >= 0,
};

const SELECTOR: Rule = { expected: 'a string', accepts: (value) => typeof value === 'string' };

const COLLECTION_RULES = { resource: required(STRING), namespace: STRING };

/** Implements {@link ObjectCalls}. `clientFor` throws if the server was stopped. */
export function objectCalls(clientFor: (method: string) => ObjectClient): ObjectCalls {
  return {
    apply: async (given: unknown, options: ApplyOptions = {}) => {
      const rules = { fieldManager: STRING, force: BOOLEAN, subresource: STRING };
      const checked = checkFields('apply', options, rules);
      const stored = await clientFor('apply').applyAll(manifestsOf(given), checked);
      const isList = isOptions(given) && 'items' in given && String(given['kind']).endsWith('List');
      return isOptions(given) && !isList ? stored[0] : stored;
    },
    get: async (target) => clientFor('get').get(objectTarget('get', target)),
    list: async (target) => {
      const checked = checkFields('list', target, {
        ...COLLECTION_RULES,
        labelSelector: SELECTOR,
        fieldSelector: SELECTOR,
      });
      return clientFor('list').list(checked);
    },
    delete: async (target, options = {}) => {
      const propagationPolicy = oneOf('Background', 'Foreground', 'Orphan');
      const rules = { propagationPolicy, gracePeriodSeconds: SECONDS };
      const checked = checkFields('delete', options, rules);
      await clientFor('delete').delete(objectTarget('delete', target), checked);
    },
  } as ObjectCalls;
}

function objectTarget(caller: string, target: ObjectTarget | NamedObject): ObjectTarget {
  if (isNamedObject(target)) return targetOf(caller, target);
  const rules = { ...COLLECTION_RULES, name: required(STRING) };
  checkFields<Omit<ObjectTarget, 'labelSelector'>>(caller, target, rules);
  return target;
}

function manifestsOf(given: unknown): readonly Manifest[] {
  // Loaded here because of its YAML parser, which would slow every import of the kit.
  const { readManifests } = require('../manifests/read-manifests') as typeof reading;
  return readManifests([given].flat().map(sourceOf));
}

function sourceOf(source: unknown): reading.ManifestSource {
  if (source instanceof URL) return fileURLToPath(source.href);
  // JSON treats dates and undefined fields as any client would.
  if (isOptions(source)) return JSON.parse(JSON.stringify(source)) as reading.ManifestSource;
  if (typeof source === 'string') return source;
  throw new TypeError(`apply: expected objects, YAML text or paths, but got ${show(source)}`);
}
