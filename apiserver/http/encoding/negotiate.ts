/**
 * Content negotiation (K29). `Accept` clauses are ordered by `q`, with wildcards last and otherwise
 * in the client's order; the first one that the server supports wins. JSON replaces protobuf if
 * it is acceptable too, because objects are cached as JSON, which is sent without
 * re-encoding. Partial metadata is the exception: it is encoded for each response anyway, and Go's
 * metadata client returns unequal objects from List and Get unless it gets protobuf.
 */
import { ApiError } from '../../machinery/status';
import { PROTOBUF_TYPE } from '../../schema';

/** The shape of a response: the object itself, a Table, or partial object metadata. */
export type Form =
  | { readonly kind: 'object' }
  | { readonly kind: 'table'; readonly version: 'v1' | 'v1beta1' }
  | { readonly kind: 'partial'; readonly version: 'v1' | 'v1beta1'; readonly isList: boolean };

/** The negotiated media type and form of a response. */
export interface Representation {
  readonly mediaType: 'application/json' | 'application/yaml' | typeof PROTOBUF_TYPE;
  readonly form: Form;
  /** Whether the clause has `pretty=1`. */
  readonly isIndented?: boolean;
}

/** The forms and encodings that an endpoint supports, besides the object in JSON. */
export interface Servable {
  readonly table: boolean;
  readonly partial: boolean;
  readonly yaml: boolean;
  /** Whether the object itself has protobuf. Partial metadata always has, and a Table never. */
  readonly protobuf?: boolean;
}

/** For Status responses and other documents that are never transformed. */
export const PLAIN: Servable = { table: false, partial: false, yaml: true };

/** For objects, lists and watches. */
export const ALL_FORMS: Servable = { table: true, partial: true, yaml: true };

/** For responses that have no Table form, such as a review. */
export const WITHOUT_TABLE: Servable = { ...ALL_FORMS, table: false };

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
  const served = sortedClauses(accept).flatMap(
    (clause) => representationOf(clause, servable) ?? [],
  );
  const [best] = served;
  if (best?.mediaType !== PROTOBUF_TYPE || best.form.kind !== 'object') return best;
  return (
    served.find(
      ({ mediaType, form }) => mediaType === 'application/json' && form.kind === 'object',
    ) ?? best
  );
}

const SERVED_TYPE = /(^|,) *(\*\/\*|application\/(json|yaml|vnd\.kubernetes\.protobuf)) *([,;]|$)/;

/** k8s: a built-in route tests this before it negotiates, and so rejects `application/*` alone. */
export function namesServedType(accept = ''): boolean {
  return accept === '' || SERVED_TYPE.test(accept);
}

/** Whether to indent: `pretty` decides, else whether the agent is curl, Wget or a browser (K38). */
export function isPretty(query: URLSearchParams, userAgent: string | undefined): boolean {
  const asked = query.get('pretty') ?? '';
  if (asked !== '') return /^(1|t|T|true|True|TRUE)$/.test(asked);
  return /^(curl|Wget|Mozilla)\//.test(userAgent ?? '');
}

/** Further clauses are ignored, since ordering them takes quadratic time. */
const CLAUSES_MAX = 100;

/**
 * The clauses of an `Accept` header, the most preferred first. In Kubernetes a clause moves ahead
 * of one with a lower `q` or a wider wildcard. That is no total order, so `sort` cannot be used.
 */
export function sortedClauses(accept: string): readonly Clause[] {
  const sorted: Clause[] = [];
  for (const clause of accept.split(',', CLAUSES_MAX).map(parseClause)) {
    if (clause.type === '' && accept !== '') continue;
    const staysAhead = ({ quality, type }: Clause): boolean =>
      quality >= clause.quality && wildness(type) <= wildness(clause.type);
    sorted.splice(sorted.findLastIndex(staysAhead) + 1, 0, clause);
  }
  return sorted;
}

/** As in Kubernetes, case and quotes are significant, and an unreadable `q` is 0. */
function parseClause(text: string): Clause {
  const [type = '', ...rest] = text.split(';').map((part) => part.trim());
  const parameters = new Map<string, string>();
  for (const part of rest) {
    const [name = '', value = ''] = part.split('=');
    if (value !== '') parameters.set(name.trim(), value.trim());
  }
  const quality = Number(parameters.get('q') ?? '1') || 0;
  return { type: type === '*' ? '*/*' : type, parameters, quality };
}

function wildness(type: string): number {
  if (type === '*/*') return 2;
  return type.endsWith('/*') ? 1 : 0;
}

function representationOf(clause: Clause, servable: Servable): Representation | undefined {
  const { type, parameters } = clause;
  const form = formOf(clause, servable);
  const stream = parameters.get('stream');
  // Only resources take `sv`, the version of meta.k8s.io.
  if (parameters.has('sv') && !(servable.partial && parameters.get('sv') === 'v1'))
    return undefined;
  if (form === undefined || (stream ?? 'watch') !== 'watch') return undefined;
  switch (type) {
    case '*/*':
    case 'application/*':
    case 'application/json':
      return { mediaType: 'application/json', form, isIndented: parameters.get('pretty') === '1' };
    case 'application/yaml':
      return servable.yaml && stream === undefined ? { mediaType: type, form } : undefined;
    case PROTOBUF_TYPE: {
      const hasProtobuf = form.kind === 'object' ? servable.protobuf : form.kind === 'partial';
      return hasProtobuf === true ? { mediaType: type, form } : undefined;
    }
    default:
      return undefined;
  }
}

/** The form that a clause's `as`, `g` and `v` ask for; undefined if it cannot be served. */
function formOf({ parameters }: Clause, servable: Servable): Form | undefined {
  const as = parameters.get('as');
  const group = parameters.get('g');
  const version = parameters.get('v');
  if ((as ?? group ?? version) === undefined) return { kind: 'object' };
  if (group !== 'meta.k8s.io' || (version !== 'v1' && version !== 'v1beta1')) return undefined;
  if (as === 'Table' && servable.table) return { kind: 'table', version };
  const isList = as === 'PartialObjectMetadataList';
  const isPartial = isList || as === 'PartialObjectMetadata';
  return isPartial && servable.partial ? { kind: 'partial', version, isList } : undefined;
}

/** k8s: partial metadata of the wrong one of its two kinds is a 406, with no fallback. */
export function checkPartialKind(form: Form, result: 'object' | 'list'): void {
  if (form.kind !== 'partial' || form.isList === (result === 'list')) return;
  const message = form.isList
    ? 'you requested PartialObjectMetadataList, but the requested object is not a list'
    : 'you requested PartialObjectMetadata, but the requested object is a list';
  throw new ApiError({ code: 406, reason: 'NotAcceptable', message });
}
