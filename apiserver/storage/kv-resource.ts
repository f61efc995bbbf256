/** What the parts of `KvStorage` share about one resource: names, keys and how to decode. */
import type { Flow, Scheduler } from '../../base/async/scheduler';
import type { Clock } from '../../base/ports/clock';
import type { KeyValue, Kv } from '../../store/index';
import type { SelectableField } from '../machinery/field-selector';
import type { GroupResource } from '../machinery/object';
import { expired, internalError, isApiError, type ApiError } from '../machinery/status';
import type { StorageMetrics } from './metrics';
import { decodeStored, type Decoded } from './object-codec';
import { ObjectKeys } from './object-key';
import type { ObjectLeases } from './object-lease';
import type { ReadWarnings } from './read-warnings';
import type { SharedParts } from './shared-bytes';
import {
  UndecodableValue,
  UndecryptableValue,
  untypedFormat,
  type ValueFormat,
} from './value-format';
import { plainValues, type ValueTransformer } from './value-transformer';

export interface KvStorageOptions {
  readonly kv: Kv;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly resource: GroupResource;
  /** The Kind, which conflicts of a DELETE precondition name (K39). */
  readonly kind: string;
  readonly isNamespaced: boolean;
  /** `pods`, `services/specs` (K77). */
  readonly keySegment: string;
  /** Defaults to `/registry` (K76). */
  readonly keyPrefix?: string;
  /** The fields that selectors may use: `selectableFieldsOf` of `machinery/field-selector`. */
  readonly selectable: readonly SelectableField[];
  /** For writes with a time to live; one for all resources of an API server. */
  readonly leases: ObjectLeases;
  readonly metrics?: StorageMetrics;
  readonly warnings?: ReadWarnings | undefined;
  /** Encrypts values at rest. By default they are stored unchanged. */
  readonly transformer?: ValueTransformer;
  /** Set for built-in resources. */
  readonly format?: ValueFormat | undefined;
}

/** The options with defaults applied and the key layout derived. */
export interface KvResource extends KvStorageOptions {
  readonly keys: ObjectKeys;
  readonly transformer: ValueTransformer;
  readonly format: ValueFormat;
}

/** Applies the defaults and derives the key layout of a resource. */
export function kvResource(options: KvStorageOptions): KvResource {
  const { keyPrefix = '/registry', keySegment, transformer = plainValues } = options;
  const format = options.format ?? untypedFormat;
  return { ...options, transformer, format, keys: new ObjectKeys({ keyPrefix, keySegment }) };
}

/** The flow of a list or a watch. */
export function flowOf(resource: KvResource, { flow }: { readonly flow?: Flow | undefined }): Flow {
  return flow ?? resource.scheduler.background(resource.keySegment);
}

const UNDECODABLE = 'unable to decode the stored value of key';
const UNDECRYPTABLE = ' with the current encryption configuration';

/** Whether a message is that of {@link corruptValue}, which is all that a response keeps of it. */
export function isDecodeFailure(message: string): boolean {
  return message.includes(UNDECODABLE);
}

/** Whether a message is that of a decode failure which another encryption configuration may fix. */
export function isDecryptFailure(message: string): boolean {
  return isDecodeFailure(message) && message.endsWith(UNDECRYPTABLE);
}

/** The 500 of an undecodable value, naming its key (K81). */
export function corruptValue(resource: KvResource, path: string, cause: unknown): ApiError {
  const message = `${UNDECODABLE} ${resource.keys.nameOf(path)}`;
  return internalError(
    cause instanceof UndecryptableValue ? message + UNDECRYPTABLE : message,
    cause,
  );
}

/** Decodes a pair, or throws a 500 (K81). Pass `shared` if the object will be cached. */
export function decodePair(resource: KvResource, pair: KeyValue, shared?: SharedParts): Decoded {
  const path = resource.keys.pathOf(pair.key);
  try {
    const { value, isStale } = resource.transformer.fromStore(pair.key, pair.value);
    const decoded = decodeStored(path, value, pair.modRevision, {
      isStale,
      shared,
      format: resource.format,
    });
    if (decoded.droppedFields !== undefined && decoded.droppedFields.length > 0) {
      resource.warnings?.droppedFields(resource.keys.nameOf(path), decoded.droppedFields);
    }
    return decoded;
  } catch (error) {
    if (!(error instanceof UndecodableValue)) throw error;
    if (!(error instanceof UndecryptableValue)) {
      resource.warnings?.undecodable(resource.keys.nameOf(path), error.message);
    }
    throw corruptValue(resource, path, error);
  }
}

/** Like {@link decodePair}, but returns the 500. */
export function tryDecodePair(
  resource: KvResource,
  pair: KeyValue,
  shared?: SharedParts,
): Decoded | ApiError {
  try {
    return decodePair(resource, pair, shared);
  } catch (error) {
    if (!isApiError(error)) throw error;
    return error;
  }
}

/** What ends a watch that omits undecodable values, once they change. */
export function omissionsChanged(): ApiError {
  return expired('An undecodable value was stored or deleted.');
}
