/**
 * Content negotiation (K29). `Accept` clauses are ordered by `q`, with wildcards last and otherwise
 * in the client's order; the first one that the server supports wins. Protobuf is served only if
 * nothing else is acceptable, because objects are cached as JSON, which is sent without
 * re-encoding. Partial metadata is the exception: it is encoded for each response anyway, and Go's
 * metadata client returns unequal objects from List and Get unless it gets protobuf.
 */
import { PROTOBUF_TYPE } from '../../schema';

/** The shape of a response: the object itself, a Table, or partial object metadata. */
export type Form =
  | { readonly kind: 'object' }
  | { readonly kind: 'table'; readonly version: 'v1' | 'v1beta1' }
  | { readonly kind: 'partial'; readonly version: 'v1' | 'v1beta1' };

/** The negotiated media type and form of a response. */
export interface Representation {
  readonly mediaType: 'application/json' | 'application/yaml' | typeof PROTOBUF_TYPE;
  readonly form: Form;
}

/** The forms and encodings that an endpoint supports. Partial lists have their own kind. */
export interface Servable {
  readonly table: boolean;
  readonly partial: 'PartialObjectMetadata' | 'PartialObjectMetadataList' | undefined;
  /** Watch streams have no YAML. */
  readonly yaml: boolean;
  /** The forms that have a protobuf encoding, besides partial metadata. */
  readonly protobuf?: readonly Form['kind'][];
}

/** For Status responses and other documents that are never transformed. */
export const PLAIN: Servable = { table: false, partial: undefined, yaml: true };

/** The default representation when nothing was negotiated. */
export const JSON_OBJECT: Representation = {
  mediaType: 'application/json',
  form: { kind: 'object' },
};

/** One media range of an `Accept` header. */
export interface Clause {
  readonly type: string;
  readonly parameters: ReadonlyMap<string, string>;
  readonly quality: number;
}

/** The first clause that can be served; undefined if none can (406). */
export function negotiate(
  accept: string | undefined,
  servable: Servable,
): Representation | undefined {
  if (accept === undefined || accept.trim() === '') return JSON_OBJECT;
  const clauses = sortedClauses(accept);
  for (const clause of clauses) {
    const form = formOf(clause, servable);
    const isProtobuf = clause.type === PROTOBUF_TYPE && form?.kind === 'partial';
    const mediaType = isProtobuf ? PROTOBUF_TYPE : mediaTypeOf(clause.type, servable);
    if (mediaType !== undefined && form !== undefined) return { mediaType, form };
  }
  for (const clause of clauses) {
    const form = clause.type === PROTOBUF_TYPE ? formOf(clause, servable) : undefined;
    if (form !== undefined && servable.protobuf?.includes(form.kind) === true) {
      return { mediaType: PROTOBUF_TYPE, form };
    }
  }
  return undefined;
}

/** Whether to indent: `pretty` decides, else whether the agent is curl, Wget or a browser (K38). */
export function isPretty(query: URLSearchParams, userAgent: string | undefined): boolean {
  const asked = query.get('pretty');
  if (asked !== null) return asked !== '0' && asked.toLowerCase() !== 'false';
  return /^(curl|Wget|Mozilla)\//.test(userAgent ?? '');
}

/** The clauses of an `Accept` header, the most preferred first. */
export function sortedClauses(accept: string): readonly Clause[] {
  const clauses = accept.split(',').map(parseClause);
  // Array.sort is stable: equal clauses stay in the client's order.
  return clauses.sort((a, b) => b.quality - a.quality || wildness(a.type) - wildness(b.type));
}

function parseClause(text: string): Clause {
  const [type = '', ...rest] = text.split(';').map((part) => part.trim());
  const parameters = new Map<string, string>();
  for (const part of rest) {
    const at = part.indexOf('=');
    if (at > 0) parameters.set(part.slice(0, at).trim().toLowerCase(), unquote(part.slice(at + 1)));
  }
  const quality = Number(parameters.get('q') ?? '1');
  return { type: type.toLowerCase(), parameters, quality: Number.isFinite(quality) ? quality : 1 };
}

function unquote(text: string): string {
  return text.trim().replace(/^"(.*)"$/, '$1');
}

function wildness(type: string): number {
  if (type === '*/*') return 2;
  return type.endsWith('/*') ? 1 : 0;
}

function mediaTypeOf(type: string, servable: Servable): Representation['mediaType'] | undefined {
  switch (type) {
    case '*/*':
    case 'application/*':
    case 'application/json':
      return 'application/json';
    case 'application/yaml':
      return servable.yaml ? 'application/yaml' : undefined;
    default:
      return undefined;
  }
}

/** The form that a clause's `as`, `g` and `v` ask for; undefined if it cannot be served. */
function formOf({ parameters }: Clause, servable: Servable): Form | undefined {
  const as = parameters.get('as');
  if (as === undefined) return { kind: 'object' };
  const version = parameters.get('v');
  if (parameters.get('g') !== 'meta.k8s.io') return undefined;
  if (version !== 'v1' && version !== 'v1beta1') return undefined;
  if (as === 'Table' && servable.table) return { kind: 'table', version };
  if (as === servable.partial) return { kind: 'partial', version };
  return undefined;
}
