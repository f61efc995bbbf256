/**
 * `/openapi/v2` (K61). kubectl up to 1.27 fetches it before each write and for `explain`; every
 * release fetches it to validate the items of a `kind: List` client-side. The built-in part is
 * generated from the v3 documents at build time. The part for custom resources is built on request,
 * one group version at a time, and appended. Clients cache the whole document by its ETag.
 */
import type { Work } from '../../../base/async/scheduler';
import { crc32 } from '../../../base/encoding/crc32';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { methodNotAllowed, notAcceptable } from '../../machinery/status';
import { encodeOpenapiV2 } from '../../schema';
import { negotiate } from '../encoding/negotiate';
import type { CustomOpenapiDocument, OpenapiV2Part, ReadApiFile } from './openapi-endpoint';
import type { NonResourceEndpoint } from '../router';

const protobufType = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';
/** kubectl sends an `@`, which is invalid in a media type, so the response uses a dot. */
const askedProtobuf = /application\/com\.github\.proto-openapi\.spec\.v2[.@]v1\.0\+protobuf/;

type MediaType = 'application/json' | typeof protobufType;

/** The `paths` and `definitions` of a part, each as JSON without its braces. */
type EncodedPart = Readonly<Record<keyof OpenapiV2Part, Uint8Array>>;

export interface OpenapiV2Options {
  readonly readApiFile: ReadApiFile;
  /** Returns the currently served documents of custom resources. */
  readonly customDocuments: () => readonly CustomOpenapiDocument[];
}

/** Serves the document as JSON or protobuf, with ETag and 304. */
export function openapiV2Endpoint(options: OpenapiV2Options): NonResourceEndpoint {
  const document = new OpenapiV2(options);
  return async ({ info, request, flow, signal }) => {
    if (info.path !== '/openapi/v2') return undefined;
    if (request.method !== 'GET' && request.method !== 'HEAD') throw methodNotAllowed();
    const mediaType = mediaTypeFor(request.headers['accept']);
    const custom = options.customDocuments();
    const etag = document.etagOf(mediaType, custom);
    const headers = { etag, vary: 'Accept', 'content-type': mediaType };
    if (request.headers['if-none-match'] === etag) {
      return { status: 304, headers, body: new Uint8Array(0) };
    }
    return {
      status: 200,
      headers,
      body: await flow.run(document.bytesOf(mediaType, custom), signal),
    };
  };
}

function mediaTypeFor(accept: string | undefined): MediaType {
  if (askedProtobuf.test(accept ?? '')) return protobufType;
  const json = negotiate(accept, { table: false, partial: false, yaml: false });
  if (json === undefined) throw notAcceptable(['application/json', protobufType]);
  return 'application/json';
}

class OpenapiV2 {
  readonly #readApiFile: ReadApiFile;
  readonly #builtin = new Map<MediaType, { readonly bytes: Buffer; readonly crc: number }>();
  /** Caches the protobuf encoding, which kubectl requests. */
  readonly #encoded = new WeakMap<CustomOpenapiDocument, Uint8Array>();
  readonly #parts = new WeakMap<CustomOpenapiDocument, EncodedPart>();

  constructor({ readApiFile }: OpenapiV2Options) {
    this.#readApiFile = readApiFile;
  }

  etagOf(mediaType: MediaType, custom: readonly CustomOpenapiDocument[]): string {
    const hashes = [this.#builtinIn(mediaType).crc, ...custom.map(({ hash }) => hash)];
    return `"${crc32(Buffer.from(hashes.join(' '))).toString(16)}"`;
  }

  *bytesOf(mediaType: MediaType, custom: readonly CustomOpenapiDocument[]): Work<Buffer> {
    const builtin = this.#builtinIn(mediaType).bytes;
    const parts: EncodedPart[] = [];
    const encoded: Uint8Array[] = [];
    for (const document of custom) {
      if (mediaType === protobufType) encoded.push(yield* this.#encode(document));
      else parts.push(this.#parts.getOrInsertComputed(document, encodedPart));
      yield;
    }
    // Concatenating protobuf messages merges them.
    return mediaType === protobufType
      ? Buffer.concat([builtin, ...encoded])
      : joinJson(builtin, parts);
  }

  /** Encodes a document as protobuf, yielding at each path and definition: there can be many. */
  *#encode(document: CustomOpenapiDocument): Work<Uint8Array> {
    const known = this.#encoded.get(document);
    if (known !== undefined) return known;
    const part = document.readV2();
    const pieces: Uint8Array[] = [];
    for (const section of ['paths', 'definitions'] as const) {
      for (const [name, value] of Object.entries(part[section])) {
        yield;
        pieces.push(encodeOpenapiV2({ [section]: { [name]: value } }));
      }
    }
    const encoded = Buffer.concat(pieces);
    this.#encoded.set(document, encoded);
    return encoded;
  }

  /** Generated files are text; protobuf is in base64 there. */
  #builtinIn(mediaType: MediaType): { readonly bytes: Buffer; readonly crc: number } {
    const known = this.#builtin.get(mediaType);
    if (known !== undefined) return known;
    const bytes =
      mediaType === protobufType
        ? Buffer.from(this.#readApiFile('openapi/v2.protobuf.base64'), 'base64')
        : Buffer.from(this.#readApiFile('openapi/v2.json'));
    const read = { bytes, crc: crc32(bytes) };
    this.#builtin.set(mediaType, read);
    return read;
  }
}

/**
 * Inserts paths before the built-in paths, and definitions after the built-in ones, which end the
 * file.
 */
function joinJson(builtin: Buffer, parts: readonly EncodedPart[]): Buffer {
  const start = '"paths":{';
  const at = builtin.indexOf(start) + start.length;
  const comma = Buffer.from(',');
  return Buffer.concat([
    builtin.subarray(0, at),
    ...parts.flatMap(({ paths }) => [paths, comma]),
    builtin.subarray(at, -2),
    ...parts.flatMap(({ definitions }) => [comma, definitions]),
    builtin.subarray(-2),
  ]);
}

function encodedPart(document: CustomOpenapiDocument): EncodedPart {
  const { paths, definitions } = document.readV2();
  return { paths: membersOf(paths), definitions: membersOf(definitions) };
}

/** An object's JSON without its braces. */
function membersOf(object: JsonObject): Uint8Array {
  return encodeJson(object).subarray(1, -1);
}
