/**
 * `/openapi/v2` (K61): kubectl up to 1.27 asks for it before each write and to explain a kind, and
 * every release for a `kind: List`, whose items it checks by itself. The part of the built-in kinds
 * was made at build time of their v3 documents; that of custom resources is made when it is asked
 * for, one group version after the other, and put behind it. Clients keep all of it by its ETag.
 */
import { crc32 } from '../../../base/encoding/crc32';
import { delay, type Clock } from '../../../base/ports/clock';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { methodNotAllowed, notAcceptable } from '../../machinery/status';
import { encodeOpenapiV2 } from '../../schema';
import { negotiate } from '../encoding/negotiate';
import type { CustomOpenapiDocument, OpenapiV2Part, ReadApiFile } from './openapi-endpoint';
import type { NonResourceEndpoint } from '../router';

const protobufType = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';
/** kubectl asks with an `@`, which no media type may have; the answer has none. */
const askedProtobuf = /application\/com\.github\.proto-openapi\.spec\.v2[.@]v1\.0\+protobuf/;

type MediaType = 'application/json' | typeof protobufType;

/** What the endpoint is made of. */
export interface OpenapiV2Options {
  readonly clock: Clock;
  readonly readApiFile: ReadApiFile;
  /** Those that are served now. */
  readonly customDocuments: () => readonly CustomOpenapiDocument[];
}

/** Answers with the document. */
export function openapiV2Endpoint(options: OpenapiV2Options): NonResourceEndpoint {
  const document = new OpenapiV2(options);
  return async ({ info, request }) => {
    if (info.path !== '/openapi/v2') return undefined;
    if (request.method !== 'GET' && request.method !== 'HEAD') throw methodNotAllowed();
    const mediaType = mediaTypeFor(request.headers['accept']);
    const custom = options.customDocuments();
    const etag = document.etagOf(mediaType, custom);
    const headers = { etag, vary: 'Accept', 'content-type': mediaType };
    if (request.headers['if-none-match'] === etag) {
      return { status: 304, headers, body: new Uint8Array(0) };
    }
    return { status: 200, headers, body: await document.bytesOf(mediaType, custom) };
  };
}

function mediaTypeFor(accept: string | undefined): MediaType {
  if (askedProtobuf.test(accept ?? '')) return protobufType;
  const json = negotiate(accept, { table: false, partial: undefined, yaml: false });
  if (json === undefined) throw notAcceptable(['application/json', protobufType]);
  return 'application/json';
}

class OpenapiV2 {
  readonly #clock: Clock;
  readonly #readApiFile: ReadApiFile;
  readonly #builtin = new Map<MediaType, Buffer>();
  /** In protobuf, which kubectl asks for. */
  readonly #encoded = new WeakMap<CustomOpenapiDocument, Uint8Array>();

  constructor({ clock, readApiFile }: OpenapiV2Options) {
    this.#clock = clock;
    this.#readApiFile = readApiFile;
  }

  etagOf(mediaType: MediaType, custom: readonly CustomOpenapiDocument[]): string {
    const hashes = [crc32(this.#builtinIn(mediaType)), ...custom.map(({ hash }) => hash)];
    return `"${crc32(Buffer.from(hashes.join(' '))).toString(16)}"`;
  }

  async bytesOf(mediaType: MediaType, custom: readonly CustomOpenapiDocument[]): Promise<Buffer> {
    const builtin = this.#builtinIn(mediaType);
    const parts: OpenapiV2Part[] = [];
    const encoded: Uint8Array[] = [];
    for (const document of custom) {
      // Others get their turn between two of them: a large one takes some milliseconds.
      if (document !== custom[0]) await delay(this.#clock, 0);
      if (mediaType === protobufType) encoded.push(this.#encode(document));
      else parts.push(document.readV2());
    }
    // Protobuf: one message behind another is both in one.
    return mediaType === protobufType
      ? Buffer.concat([builtin, ...encoded])
      : joinJson(builtin, parts);
  }

  #encode(document: CustomOpenapiDocument): Uint8Array {
    const known = this.#encoded.get(document) ?? encodeOpenapiV2({ ...document.readV2() });
    this.#encoded.set(document, known);
    return known;
  }

  /** Generated files are text; protobuf is in base64 there. */
  #builtinIn(mediaType: MediaType): Buffer {
    const known = this.#builtin.get(mediaType);
    if (known !== undefined) return known;
    const read =
      mediaType === protobufType
        ? Buffer.from(this.#readApiFile('openapi/v2.protobuf.base64'), 'base64')
        : Buffer.from(this.#readApiFile('openapi/v2.json'));
    this.#builtin.set(mediaType, read);
    return read;
  }
}

/** Puts paths before the built-in ones and definitions behind them, with which the file ends. */
function joinJson(builtin: Buffer, parts: readonly OpenapiV2Part[]): Buffer {
  const start = '"paths":{';
  const at = builtin.indexOf(start) + start.length;
  const comma = Buffer.from(',');
  return Buffer.concat([
    builtin.subarray(0, at),
    ...parts.flatMap(({ paths }) => [membersOf(paths), comma]),
    builtin.subarray(at, -2),
    ...parts.flatMap(({ definitions }) => [comma, membersOf(definitions)]),
    builtin.subarray(-2),
  ]);
}

/** An object's JSON without its braces. */
function membersOf(object: JsonObject): Uint8Array {
  return encodeJson(object).subarray(1, -1);
}
