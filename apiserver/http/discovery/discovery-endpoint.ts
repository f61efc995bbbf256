/**
 * Serves the discovery paths, with content negotiation, ETag and 304 (K57, K58). Documents are
 * built on first request and cached until the list of resources changes.
 */
import type { Work } from '../../../base/async/scheduler';
import { utf8 } from '../../../base/encoding/bytes';
import { crc32 } from '../../../base/encoding/crc32';
import { featureGatesOf } from '../../features';
import type { ApiResponse } from '../../machinery/api-handler';
import { objectAt } from '../../machinery/fields';
import { encodeJson, parseTrustedJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { stringifyYamlList } from '../../machinery/yaml';
import type { ResourceDefinition } from '../../registry';
import { aggregatedContentType, aggregatedDocument, aggregatedFormOf } from './aggregated';
import { withNewline } from '../encoding/respond';
import type { Registration } from './groups';
import { coreVersions, groupDocument, groupList, resourceList } from './legacy';

export interface DiscoveryRequest {
  /** Decoded, one leading slash, none at the end: `/api`, `/apis/apps/v1`. */
  readonly path: string;
  readonly accept: string | undefined;
  readonly ifNoneMatch: string | undefined;
  /** `host:port` as the client reached this server. */
  readonly serverAddress: string;
}

interface Document {
  readonly bytes: Uint8Array;
  readonly etag: string;
  /** Encoded at the first request for it. */
  yaml?: Uint8Array;
}

interface Groups {
  readonly resources: ReadonlyMap<string, readonly ResourceDefinition[]>;
  readonly registrations: ReadonlyMap<string, readonly Registration[]>;
}

/** The discovery documents of one API server. */
export class DiscoveryEndpoint {
  #resources: () => readonly ResourceDefinition[];
  #registrations: () => readonly Registration[] = () => [];
  /** Both by group, so that the document of one group does not read the others. */
  #groups: Groups | undefined;
  /** What the metadata of a group has beside its name. */
  readonly #metadata: JsonObject;
  readonly #documents = new Map<string, Document>();

  constructor(resources: readonly ResourceDefinition[], gates = featureGatesOf()) {
    this.#resources = () => resources;
    this.#metadata = gates.isEnabled('OmitsUnsetTimestamp') ? {} : { creationTimestamp: null };
  }

  /** Replaces the served resources after a change of a CRD. They are listed on request. */
  replaceResources(resources: () => readonly ResourceDefinition[]): void {
    this.#resources = resources;
    this.#forget();
  }

  /** Adds the group versions of aggregated API servers, and orders all groups by priority. */
  replaceRegistrations(registrations: () => readonly Registration[]): void {
    this.#registrations = registrations;
    this.#forget();
  }

  /** Returns undefined if the path is not a discovery path or nothing is served there (404). */
  *answer(request: DiscoveryRequest): Work<ApiResponse | undefined> {
    const [, root, group, version, more] = request.path.split('/');
    if (more !== undefined) return undefined;
    if (root === 'api') return yield* this.#answerCore(request, group, version);
    if (root !== 'apis') return undefined;
    if (group === undefined)
      return yield* this.#answerRoot(request, 'apis', () => this.#groupList());
    return this.#answerLegacy(request.path, () => {
      const { resources, registrations } = this.#group(group);
      if (version === undefined) return groupDocument(resources, group, registrations);
      return resourceList(resources, group, version);
    });
  }

  *#answerCore(
    request: DiscoveryRequest,
    version: string | undefined,
    more: string | undefined,
  ): Work<ApiResponse | undefined> {
    if (more !== undefined) return undefined;
    const { resources } = this.#group('');
    if (version !== undefined) {
      return this.#answerLegacy(request.path, () => resourceList(resources, '', version));
    }
    const legacy = (): JsonObject => coreVersions(resources, request.serverAddress);
    return yield* this.#answerRoot(request, 'api', legacy);
  }

  *#answerRoot(
    request: DiscoveryRequest,
    root: 'api' | 'apis',
    legacy: () => JsonObject,
  ): Work<ApiResponse> {
    const vary = { vary: 'Accept' };
    const form = aggregatedFormOf(request.accept);
    // Not cached: the core document contains the address that this client used.
    if (form === undefined) return jsonAnswer(encodeJson(legacy()), 'application/json', vary);
    const { version, mediaType } = form;
    const document = this.#document(`${root} ${version}`, () => {
      const groups = { registrations: this.#registrations(), metadata: this.#metadata };
      return aggregatedDocument(this.#resources(), root, version, groups);
    });
    const headers = {
      ...vary,
      etag: document?.etag ?? '',
      'cache-control': 'public',
      'content-type': aggregatedContentType(version, mediaType),
    };
    if (document === undefined || isMatch(request.ifNoneMatch, document.etag)) {
      return { status: 304, headers, body: new Uint8Array(0) };
    }
    if (mediaType === 'application/json') {
      return { status: 200, headers, body: withNewline(document.bytes) };
    }
    document.yaml ??= utf8(yield* stringifyYamlList(objectAt(parseTrustedJson(document.bytes))));
    return { status: 200, headers, body: document.yaml };
  }

  #answerLegacy(path: string, make: () => JsonObject | undefined): ApiResponse | undefined {
    const document = this.#document(path, make);
    if (document === undefined) return undefined;
    return jsonAnswer(document.bytes, 'application/json', {});
  }

  #groupList(): JsonObject {
    return groupList(this.#resources(), this.#registrations());
  }

  #group(name: string): {
    resources: readonly ResourceDefinition[];
    registrations: readonly Registration[];
  } {
    const { resources, registrations } = (this.#groups ??= {
      resources: Map.groupBy(this.#resources(), ({ group }) => group),
      registrations: Map.groupBy(this.#registrations(), ({ group }) => group),
    });
    return { resources: resources.get(name) ?? [], registrations: registrations.get(name) ?? [] };
  }

  #forget(): void {
    this.#groups = undefined;
    this.#documents.clear();
  }

  #document(key: string, make: () => JsonObject | undefined): Document | undefined {
    const known = this.#documents.get(key);
    if (known !== undefined) return known;
    const value = make();
    if (value === undefined) return undefined;
    const bytes = encodeJson(value);
    const digest = crc32(bytes).toString(16).padStart(8, '0').toUpperCase();
    // Length and checksum: enough to tell one set of resources from another.
    const document = { bytes, etag: `"${digest}${bytes.length.toString(16).toUpperCase()}"` };
    this.#documents.set(key, document);
    return document;
  }
}

function jsonAnswer(
  body: Uint8Array,
  type: string,
  headers: Readonly<Record<string, string>>,
): ApiResponse {
  return { status: 200, headers: { ...headers, 'content-type': type }, body };
}

function isMatch(ifNoneMatch: string | undefined, etag: string): boolean {
  const tags = (ifNoneMatch ?? '').split(',').map((tag) => tag.trim().replace(/^W\//, ''));
  return tags.includes(etag) || tags.includes('*');
}
