/**
 * OpenAPI v3: an index with a hash per group version, and the documents themselves (K60). Built-in
 * documents are generated and hashed at build time; those of custom resources change with their
 * CRDs. A response requested with the current hash is cacheable for a year, and a stale hash
 * redirects to the current one.
 */
import type { ApiResponse } from '../../machinery/api-handler';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import type { BuiltinOpenapiDocument } from '../../schema';

export type ReadApiFile = (name: string) => string;

export interface OpenapiDocument {
  /** `api/v1`, `apis/apps/v1`. */
  readonly path: string;
  /** A hash of the content. */
  readonly hash: string;
  readonly read: () => Uint8Array;
}

/** The document of a group version of custom resources. */
export interface CustomOpenapiDocument extends OpenapiDocument {
  /** The document in OpenAPI v2, without the definitions shared with built-in resources. */
  readonly readV2: () => OpenapiV2Part;
}

/** The paths and definitions that some resources contribute to the OpenAPI v2 document. */
export interface OpenapiV2Part {
  readonly paths: JsonObject;
  readonly definitions: JsonObject;
}

/** The parts of a request that the OpenAPI endpoint uses. */
export interface OpenapiRequest {
  /** Decoded, one leading slash, none at the end. */
  readonly path: string;
  /** The `hash` parameter; null if absent. */
  readonly hash: string | null;
  readonly ifNoneMatch: string | undefined;
}

/** The served documents, cached until the next change. */
interface Documents {
  readonly custom: readonly CustomOpenapiDocument[];
  readonly byPath: ReadonlyMap<string, OpenapiDocument>;
  readonly index: Uint8Array;
}

const root = '/openapi/v3';
const yearSeconds = 31_536_000;

/** The OpenAPI documents of one API server. */
export class OpenapiEndpoint {
  readonly #builtin: readonly OpenapiDocument[];
  #makeCustom: () => readonly CustomOpenapiDocument[] = () => [];
  #proxied: readonly string[] = [];
  #known: Documents | undefined;

  constructor(documents: readonly BuiltinOpenapiDocument[], readApiFile: ReadApiFile) {
    this.#builtin = documents.map(({ path, hash, file }) => ({
      path,
      hash,
      read: () => new TextEncoder().encode(readApiFile(file)),
    }));
  }

  /** The documents of custom resources. */
  get custom(): readonly CustomOpenapiDocument[] {
    return this.#documents.custom;
  }

  /**
   * Replaces the documents of custom resources. They are built on first request, because CRDs are
   * often created in bursts.
   */
  replaceCustom(make: () => readonly CustomOpenapiDocument[]): void {
    this.#makeCustom = make;
    this.#known = undefined;
  }

  /** Lists the documents of aggregated API servers in the index, as `apis/GROUP/VERSION`. */
  replaceProxied(paths: readonly string[]): void {
    if (paths.join() === this.#proxied.join()) return;
    this.#proxied = paths;
    this.#known = undefined;
  }

  get #documents(): Documents {
    if (this.#known !== undefined) return this.#known;
    const custom = this.#makeCustom();
    const all = [...this.#builtin, ...custom];
    const byPath = new Map(all.map((each) => [each.path, each]));
    this.#known = { custom, byPath, index: encodeJson(indexOf(all, this.#proxied)) };
    return this.#known;
  }

  /** Returns undefined if nothing is served at this path (404). */
  answer(request: OpenapiRequest): ApiResponse | undefined {
    if (request.path === root) {
      return {
        status: 200,
        headers: { 'content-type': 'application/json' },
        body: this.#documents.index,
      };
    }
    if (!request.path.startsWith(`${root}/`)) return undefined;
    const document = this.#documents.byPath.get(request.path.slice(root.length + 1));
    return document === undefined ? undefined : this.#answerDocument(document, request);
  }

  #answerDocument(document: OpenapiDocument, request: OpenapiRequest): ApiResponse {
    const etag = `"${document.hash}"`;
    if (request.hash !== null && request.hash !== '' && request.hash !== document.hash) {
      return { status: 301, headers: { location: urlOf(document) }, body: new Uint8Array(0) };
    }
    const isPinned = request.hash === document.hash;
    const headers = {
      etag,
      vary: 'Accept',
      'content-type': 'application/json',
      'cache-control': isPinned
        ? `public, immutable, max-age=${String(yearSeconds)}`
        : 'no-cache, private',
    };
    if (request.ifNoneMatch === etag) return { status: 304, headers, body: new Uint8Array(0) };
    return { status: 200, headers, body: document.read() };
  }
}

function urlOf(document: OpenapiDocument): string {
  return `${root}/${document.path}?hash=${document.hash}`;
}

function indexOf(documents: readonly OpenapiDocument[], proxied: readonly string[]): JsonObject {
  const paths = documents.map((each) => [each.path, { serverRelativeURL: urlOf(each) }] as const);
  // Without a hash, clients revalidate: a backend may change its document at any time.
  for (const path of proxied) paths.push([path, { serverRelativeURL: `${root}/${path}` }]);
  return { paths: Object.fromEntries(paths) };
}
