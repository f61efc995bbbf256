/**
 * Encodes objects to stored bytes and back (K2, K78). The stored form is canonical JSON: kind,
 * apiVersion and metadata first, other names sorted, and no resourceVersion, so that equal objects
 * have equal bytes (K44). On a read, the revision is spliced into the bytes, so responses use the
 * cache's bytes without serialising again.
 *
 *   stored   {"kind":"Pod","apiVersion":"v1","metadata":{"name":"a"},"spec":{}}
 *   served   {"kind":"Pod","apiVersion":"v1","metadata":{"resourceVersion":"7","name":"a"},…
 */
import { assert } from '../../base/assert';
import { bytesId, equalBytes } from '../../base/encoding/bytes';
import type { Revision } from '../../store/index';
import { canonicalJson, encodeJson } from '../machinery/json';
import { endOfValue } from '../machinery/json-bytes';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { NO_REVISION, resourceVersionOf, revisionOf } from './resource-version';
import { joinBytes, type SharedParts, type SplitBytes } from './shared-bytes';
import type { StoredObject } from './storage';
import { parseObject, UndecodableValue, untypedFormat, type ValueFormat } from './value-format';

const HEAD = /^\{"kind":"[^"\\]*","apiVersion":"[^"\\]*","metadata":\{/;
/** Kind, apiVersion and punctuation of the longest group and kind names fit well into this. */
const HEAD_BYTES_MAX = 512;
const METADATA = '"metadata":{';
const CLOSING_BRACE = 0x7d;

/** How an object's bytes relate to the store. */
interface Origin {
  readonly format: ValueFormat;
  /** Whether the stored bytes are what this server would write (else an update writes, K78). */
  readonly isCanonical: boolean;
}

/** Bytes with the place of the spliced resourceVersion, which is `length` bytes at `offset`. */
interface Splice {
  readonly json: Uint8Array;
  readonly offset: number;
  readonly length: number;
}

/** An object as bytes, parsed on demand. The parsed form is held only weakly. */
export class EncodedObject implements StoredObject {
  readonly path: string;
  readonly revision: Revision;
  /** The length of `json`, without joining a split object. */
  readonly jsonLength: number;
  #bytes: Uint8Array | SplitBytes;
  /** The joined bytes of a split object, held weakly. */
  #joined: WeakRef<Uint8Array> | undefined;
  readonly #offset: number;
  readonly #length: number;
  readonly #format: ValueFormat;
  readonly #isCanonical: boolean;
  #parsed: WeakRef<KubernetesObject> | undefined;
  /** How many bytes follow the metadata; 0 until that is needed. */
  #afterMetadata = 0;

  constructor(path: string, revision: Revision, splice: Splice, origin: Origin) {
    this.path = path;
    this.revision = revision;
    this.jsonLength = splice.json.length;
    this.#bytes = splice.json;
    this.#offset = splice.offset;
    this.#length = splice.length;
    this.#format = origin.format;
    this.#isCanonical = origin.isCanonical;
  }

  get json(): Uint8Array {
    if (this.#bytes instanceof Uint8Array) return this.#bytes;
    const known = this.#joined?.deref();
    if (known !== undefined) return known;
    const joined = joinBytes(this.#bytes);
    this.#joined = new WeakRef(joined);
    return joined;
  }

  /** The JSON from its metadata on, in pieces, without joining a split object. */
  fromMetadata(): readonly Uint8Array[] {
    const start = this.#offset - METADATA.length;
    if (this.#bytes instanceof Uint8Array) return [this.#bytes.subarray(start)];
    const { own, at, shared } = this.#bytes;
    return [own.subarray(start, at), shared, own.subarray(at)];
  }

  /** The JSON of the metadata alone, in pieces, without joining a split object. */
  metadata(): readonly Uint8Array[] {
    const bytes = this.#bytes;
    const own = bytes instanceof Uint8Array ? bytes : bytes.own;
    this.#afterMetadata ||= own.length - endOfValue(own, this.#offset - 1);
    const start = this.#offset - 1;
    const end = own.length - this.#afterMetadata;
    // A template in the spec may have the longest `fieldsV1`.
    if (bytes instanceof Uint8Array || bytes.at >= end) return [own.subarray(start, end)];
    return [own.subarray(start, bytes.at), bytes.shared, own.subarray(bytes.at, end)];
  }

  /** Searches the JSON without copying or parsing it. May miss what is inside `fieldsV1`. */
  includes(needle: Uint8Array): boolean {
    const own = this.#bytes instanceof Uint8Array ? this.#bytes : this.#bytes.own;
    return Buffer.from(own.buffer, own.byteOffset, own.length).indexOf(needle) !== -1;
  }

  /**
   * Deduplicates the bytes that other objects have too, for an object that will be cached. Returns
   * bytes to parse for callers that do not need `fieldsV1`.
   */
  share(parts: SharedParts): Uint8Array {
    const { json } = this;
    const split = parts.split(json);
    if (split === undefined) return json;
    this.#bytes = split;
    this.#joined = new WeakRef(json);
    return split.own;
  }

  get resourceVersion(): string {
    return this.revision === 0 ? '' : resourceVersionOf(this.revision);
  }

  get object(): KubernetesObject {
    const parsed = this.#parsed?.deref();
    if (parsed !== undefined) return parsed;
    const object = this.#format.normalize(parseObject(this.json));
    this.#parsed = new WeakRef(object);
    return object;
  }

  /** Whether storing `value` would change nothing (K44). */
  isStoredAs(value: Uint8Array): boolean {
    if (!this.#isCanonical || value.length !== this.json.length - this.#length) return false;
    const end = this.#offset + this.#length;
    return (
      equalBytes(value.subarray(0, this.#offset), this.json.subarray(0, this.#offset)) &&
      equalBytes(value.subarray(this.#offset), this.json.subarray(end))
    );
  }

  /** A copy of the object with another revision: a deletion carries its own (K18). */
  withRevision(revision: Revision): EncodedObject {
    const end = this.#offset + this.#length;
    const parts = [this.json.subarray(0, this.#offset), this.json.subarray(end)] as const;
    return new EncodedObject(this.path, revision, join(parts[0], revision, parts[1]), {
      format: this.#format,
      isCanonical: this.#isCanonical,
    });
  }
}

function join(head: Uint8Array, revision: Revision, tail: Uint8Array): Splice {
  const isEmpty = tail[0] === CLOSING_BRACE;
  const text = revision === 0 ? '' : `"resourceVersion":"${String(revision)}"`;
  const length = text === '' ? 0 : text.length + (isEmpty ? 0 : 1);
  const json = new Uint8Array(head.length + length + tail.length);
  json.set(head);
  for (let at = 0; at < text.length; at++) json[head.length + at] = text.charCodeAt(at);
  if (length > text.length) json[head.length + text.length] = 0x2c;
  json.set(tail, head.length + length);
  return { json, offset: head.length, length };
}

/** Where the members of metadata begin, or 0 if the bytes do not begin as this server writes. */
function headLength(value: Uint8Array): number {
  return HEAD.exec(bytesId(value.subarray(0, HEAD_BYTES_MAX)))?.[0].length ?? 0;
}

/** A decoded value: the encoded object, and a parsed copy for the caller. */
export interface Decoded {
  readonly encoded: EncodedObject;
  /** Without the longest `fieldsV1` if the object shares it. */
  readonly parsed: KubernetesObject;
  /** The paths of stored values that are not served, if the value had to be converted. */
  readonly droppedFields?: readonly string[] | undefined;
}

/** What is known about a stored value and its reader. */
export interface DecodeOptions {
  /** The store holds it in a form that is no longer written (K78). */
  readonly isStale?: boolean;
  /** Set if the object will be cached, to deduplicate its bytes with other objects. */
  readonly shared?: SharedParts | undefined;
  readonly format?: ValueFormat;
}

/**
 * Reads a stored value; the bytes are copied. Throws {@link UndecodableValue}. The parsed form is
 * not kept in the object: a cache that is being filled would hold all of them at once otherwise.
 */
export function decodeStored(
  path: string,
  value: Uint8Array,
  revision: Revision,
  { isStale = false, shared, format = untypedFormat }: DecodeOptions = {},
): Decoded {
  const read = (bytes: Uint8Array, isCanonical: boolean, head = headLength(bytes)): Decoded => {
    if (head === 0) throw new UndecodableValue('The stored value has no valid kind and apiVersion');
    const splice = join(bytes.subarray(0, head), revision, bytes.subarray(head));
    const encoded = new EncodedObject(path, revision, splice, { format, isCanonical });
    const parsed = parseObject(shared === undefined ? splice.json : encoded.share(shared));
    return { encoded, parsed };
  };
  const head = headLength(value);
  // kube-apiserver ends its JSON with a newline.
  const isOwn = head > 0 && value.at(-1) === CLOSING_BRACE;
  if (isOwn && format.escape === undefined) {
    const decoded = read(value, !isStale, head);
    if (format.persist(decoded.parsed) === decoded.parsed) return decoded;
  }
  // Another server's value, or one from a release that kept zero values as clients sent them.
  const current = encodeForStore(isOwn ? parseObject(value) : format.parseForeign(value), format);
  if (equalBytes(current, value)) return read(current, !isStale);
  return { ...read(current, false), droppedFields: format.droppedFields?.(value) };
}

/** An object that this server has just written: the bytes are known to be good. */
export function writtenObject(
  path: string,
  value: Uint8Array,
  revision: Revision,
  format: ValueFormat,
): EncodedObject {
  const head = headLength(value);
  assert(head > 0, 'a value that is written has kind, apiVersion and metadata', { path });
  const splice = join(value.subarray(0, head), revision, value.subarray(head));
  return new EncodedObject(path, revision, splice, { format, isCanonical: true });
}

/** Encodes an object under the path and revision of another. A dry run may have no revision. */
export function objectAtRevision(
  object: KubernetesObject,
  { path, resourceVersion }: StoredObject,
  format: ValueFormat,
): EncodedObject {
  const revision = resourceVersion === '' ? NO_REVISION : revisionOf(resourceVersion);
  return writtenObject(path, encodeForStore(object, format), revision, format);
}

/** The canonical bytes of an object; its resourceVersion is left out (K2). */
export function encodeForStore(given: KubernetesObject, format: ValueFormat): Uint8Array {
  const object = format.persist(given);
  const { kind = '', apiVersion = '', metadata } = object;
  const parts = [`{"kind":${JSON.stringify(kind)},"apiVersion":${JSON.stringify(apiVersion)}`];
  parts.push(`,"metadata":${canonicalJson(withoutResourceVersion(metadata))}`);
  for (const name of Object.keys(object).sort()) {
    const value = object[name];
    if (value === undefined || HEAD_NAMES.has(name)) continue;
    parts.push(`,${JSON.stringify(name)}:${canonicalJson(value)}`);
  }
  parts.push('}');
  const json = parts.join('');
  // Pooled memory saves an allocation. A store copies what it keeps (R94).
  return Buffer.from(format.escape?.(json) ?? json);
}

const HEAD_NAMES = new Set(['kind', 'apiVersion', 'metadata']);

function withoutResourceVersion(metadata: JsonObject): JsonObject {
  return metadata['resourceVersion'] === undefined
    ? metadata
    : { ...metadata, resourceVersion: undefined };
}

/** The length of an object's JSON, without joining its pieces. */
export function jsonLengthOf(object: StoredObject): number {
  return object instanceof EncodedObject ? object.jsonLength : object.json.length;
}

/** The JSON of an object's metadata, in pieces. */
export function metadataJson(object: StoredObject): readonly Uint8Array[] {
  return object instanceof EncodedObject ? object.metadata() : [encodeJson(object.object.metadata)];
}

/**
 * The JSON of an item of a list of a built-in type, which omits kind and apiVersion (K9): what
 * follows an opening brace that the caller writes. No copy.
 */
export function withoutKind(object: StoredObject): readonly Uint8Array[] {
  if (object instanceof EncodedObject) return object.fromMetadata();
  const head = headLength(object.json);
  assert(head > 0, 'served bytes begin with kind, apiVersion and metadata', { head });
  return [object.json.subarray(head - METADATA.length)];
}
