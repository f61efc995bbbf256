/**
 * Decodes request bodies: media type, size, syntax, then the typed object (K30, K32, K50). Error
 * messages match those of Kubernetes.
 */
import { textAt } from '../../machinery/fields';
import {
  duplicateErrorsOf,
  isJsonArray,
  isJsonObject,
  parseJson,
  stringifyJson,
  type JsonParseResult,
} from '../../machinery/json';
import {
  apiVersionOf,
  type GroupVersionKind,
  type Json,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';
import { invalidField } from '../../machinery/field-error';
import { defaultsBudget } from '../../machinery/size-budget';
import { badRequest, invalid, unsupportedMediaType } from '../../machinery/status';
import { parseYaml } from '../../machinery/yaml';
import { withMetadata, type CustomVersion } from '../../registry';
import {
  decodeTyped,
  KindCodec,
  parseProtobuf,
  PROTOBUF_TYPE,
  type BuiltinTypes,
} from '../../schema';
import type { RequestContext } from '../request-context';
import { decodeError, type ObjectSource } from './decode-errors';
import { inBodyOrder } from './strict-errors';
import { parseWriteOptions, type FieldValidation, type WriteOptions } from './write-options';

/** How many bytes of a bad body its error shows. */
const SUMMARY_BYTES = 30;

/** The kind that a body is expected to have. */
export interface BodyType {
  readonly kind: GroupVersionKind;
  /** Set for custom resources. */
  readonly custom?: CustomVersion | undefined;
}

/** The expected kind, and the built-in types needed to parse it. */
export interface ParseOptions extends BodyType {
  readonly types: BuiltinTypes;
}

interface ReadOptions extends ParseOptions {
  /** Adds the kind's defaults, for the audit event. */
  readonly defaulted?: (object: KubernetesObject) => KubernetesObject;
}

/** What a POST or PUT asks for. */
interface Write {
  readonly body: KubernetesObject;
  /** The body before it was decoded. */
  readonly document: JsonObject;
  readonly options: WriteOptions;
}

export interface DecodeOptions extends ParseOptions {
  readonly fieldValidation: FieldValidation;
  /** `body` by default. */
  readonly source?: ObjectSource;
  readonly strategicPatch?: JsonObject | undefined;
}

/** A parsed body that is not typed yet, with the duplicate fields that the parser found. */
export interface ParsedBody {
  readonly value: JsonObject;
  readonly duplicateFields: readonly string[];
  readonly duplicateErrors?: readonly string[];
  /** The body, if it is JSON with duplicate fields and Go reads it straight into a struct. */
  readonly structJson?: Uint8Array;
}

/** The message of an invalid body is appended to the error that names the expected kind. */
type ObjectParseResult =
  | ({ readonly kind: 'parsed' } & ParsedBody)
  | { readonly kind: 'invalid'; readonly message: string };

type Parser = (bytes: Uint8Array) => ObjectParseResult;

/**
 * Reads the options and the typed object of a POST or PUT. Unknown and duplicate fields warn or
 * fail. As in Kubernetes, the media type is checked first, and the body last.
 */
export async function readWrite(
  context: RequestContext,
  bytesMax: number,
  type: ReadOptions,
): Promise<Write> {
  const { kind } = type;
  const { method, query } = context.request;
  const parse = parserFor(context, type);
  const options = parseWriteOptions(query, method === 'PUT' ? 'UpdateOptions' : 'CreateOptions');
  const bytes = await readBytes(context, bytesMax);
  const parsed = parse(bytes);
  if (parsed.kind === 'invalid') {
    throw badRequest(
      `the object provided is unrecognized (must be of type ${kind.kind}): ` +
        `${parsed.message} (${summary(bytes)})`,
    );
  }
  context.record.requestObject = parsed.value;
  checkKind(parsed.value, type);
  const { fieldValidation } = options;
  const body = decodeObject(context, parsed, { fieldValidation, ...type });
  context.record.decodedRequest = {
    metadata: body.metadata,
    whole: () => asDecoded(type, body, parsed.value),
  };
  return { body, options, document: parsed.value };
}

/** The object as Kubernetes logs it: after decoding and defaulting, and before anything else. */
function asDecoded(
  { types, kind, custom, defaulted }: ReadOptions,
  body: KubernetesObject,
  sent: JsonObject,
): JsonObject {
  const isReset = forgottenOwners(sent).managedFields !== undefined;
  const object = isReset ? withMetadata(body, { managedFields: undefined }) : body;
  if (custom === undefined)
    return new KindCodec(types, kind).marshal(defaulted?.(object) ?? object);
  if (types.gates.isEnabled('CustomCreationTimeOmitted')) return object;
  return { ...object, metadata: { creationTimestamp: null, ...object.metadata } };
}

/** Reads the body, then waits for another scheduler turn, since it arrives after the request's. */
export async function readBytes(context: RequestContext, bytesMax: number): Promise<Uint8Array> {
  const bytes = await context.request.readBody(bytesMax);
  const turn = bytes.length === 0 ? undefined : context.flow.turn(context.signal);
  if (turn !== undefined) await turn;
  return bytes;
}

/** Decodes a request body, or the result of a patch, into the typed object. */
export function decodeObject(
  context: RequestContext,
  parsed: ParsedBody,
  { types, kind, custom, fieldValidation, source = 'body', strategicPatch }: DecodeOptions,
): KubernetesObject {
  const { value } = parsed;
  const isUpdate = source === 'patch' || context.request.method === 'PUT';
  const decoded =
    custom?.decode(value, { keepsNulls: source === 'apply', isUpdate }) ??
    decodeTyped(types, kind, value);
  if (decoded.kind === 'invalid')
    throw decodeError({ source, kind, value, strategicPatch }, decoded.message);
  const errors = [...duplicateErrorsOf(parsed), ...decoded.unknownFields];
  const faults = parsed.structJson === undefined ? errors : inBodyOrder(errors, parsed.structJson);
  if (fieldValidation === 'Strict' && faults.length > 0) {
    throw decodeError(
      { source, kind, value, strategicPatch },
      `strict decoding error: ${faults.join(', ')}`,
    );
  }
  if (fieldValidation === 'Warn') for (const fault of faults) context.warnings.add(fault);
  const { metadata } = decoded.object;
  // Kubernetes drops the empty list of a custom resource before it looks for a reset.
  const reset = custom === undefined ? forgottenOwners(value) : {};
  return {
    ...decoded.object,
    kind: kind.kind,
    apiVersion: apiVersionOf(kind),
    metadata: { ...(isJsonObject(metadata) ? metadata : {}), ...reset },
  };
}

/** Parses a body that may be empty, such as DeleteOptions. Returns undefined if it is. */
export async function readOptionalObject(
  context: RequestContext,
  bytesMax: number,
  options: ParseOptions,
): Promise<JsonObject | undefined> {
  const bytes = await readBytes(context, bytesMax);
  if (bytes.length === 0) return undefined;
  const parsed = parserFor(context, options)(bytes);
  if (parsed.kind === 'invalid') throw badRequest(`${parsed.message} (${summary(bytes)})`);
  context.record.requestObject = parsed.value;
  return parsed.value;
}

const CONTENT_TYPE = /^([^\s;]+)\s*(?:;\s*[^\s;="]+\s*=\s*(?:"[^"]*"|[^\s;,="]+)\s*)*;?$/;

/** In lower case and without parameters; JSON if it is not given, and undefined if malformed. */
function bodyMediaType({ request }: RequestContext): string | undefined {
  const header = request.headers['content-type']?.trim() ?? '';
  return header === '' ? 'application/json' : CONTENT_TYPE.exec(header)?.[1]?.toLowerCase();
}

/** Selects the parser by media type, before the body is read (K30). */
function parserFor(context: RequestContext, { types, kind }: ParseOptions): Parser {
  const type = bodyMediaType(context);
  const isBuiltin = types.schemaName(kind) !== undefined;
  if (type === 'application/json') {
    return isBuiltin ? parseStruct : (bytes) => objectOf(parseJson(bytes));
  }
  if (type === 'application/yaml') return (bytes) => objectOf(parseYaml(bytes));
  // Custom resources have no protobuf encoding (K31).
  if (!isBuiltin) throw unsupportedMediaType(['application/json', 'application/yaml']);
  if (type !== PROTOBUF_TYPE) throw unsupportedMediaType();
  return (bytes) => parseProtobuf(types, kind, bytes, defaultsBudget());
}

function parseStruct(bytes: Uint8Array): ObjectParseResult {
  const parsed = objectOf(parseJson(bytes, { keepsNumberText: true, mergesDuplicates: true }));
  const hasDuplicates = parsed.kind === 'parsed' && parsed.duplicateFields.length > 0;
  return hasDuplicates ? { ...parsed, structJson: bytes } : parsed;
}

function objectOf(parsed: JsonParseResult): ObjectParseResult {
  const head = "couldn't get version/kind; json parse error:";
  if (parsed.kind === 'invalid') {
    const isYaml = parsed.message.startsWith('yaml: ');
    return isYaml ? parsed : { kind: 'invalid', message: `${head} ${parsed.message}` };
  }
  // Go decodes null, which an empty YAML document also is, as an object without fields.
  const value = parsed.value ?? {};
  if (isJsonObject(value)) return { ...parsed, value };
  const message = `${head} json: cannot unmarshal ${goTypeOf(value)} into Go value of type struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }`;
  return { kind: 'invalid', message };
}

/**
 * Checks kind and apiVersion against the expected ones (K30, K42). Built-in resources may omit
 * them; custom resources, which Kubernetes decodes as unstructured, may not.
 */
export function checkKind(value: JsonObject, { kind, custom }: BodyType): void {
  const apiVersion = textAt(value, 'apiVersion');
  const given = textAt(value, 'kind');
  const expected = apiVersionOf(kind);
  const version = kind.version;
  if (given === '' && custom !== undefined) {
    throw badRequest(
      `${kind.kind} in version ${JSON.stringify(version)} cannot be handled as a ${kind.kind}: ` +
        `Object 'Kind' is missing in '${stringifyJson(value)}'`,
    );
  }
  // Kubernetes still accepts an Eviction in the version that older drain tools send.
  const isOldEviction =
    expected === 'policy/v1' && kind.kind === 'Eviction' && apiVersion === 'policy/v1beta1';
  if (apiVersion !== expected && !isOldEviction && (apiVersion !== '' || custom !== undefined)) {
    throw badRequest(
      `the API version in the data (${apiVersion}) does not match the expected API version (${expected})`,
    );
  }
  if (given !== '' && given !== kind.kind) {
    if (custom !== undefined) {
      const name = textAt(value, 'metadata', 'name');
      const cause = invalidField('kind', given, `must be ${kind.kind}`);
      throw invalid({ group: kind.group, kind: given }, name, [{ ...cause }]);
    }
    throw badRequest(
      `${given} in version ${JSON.stringify(version)} cannot be handled as a ${kind.kind}: ` +
        `converting (${version}.${given}) to (${version}.${kind.kind}): unknown conversion`,
    );
  }
}

/** Turns empty managedFields into `[{}]`, the reset (K54) that survives normalization. */
function forgottenOwners({ metadata }: JsonObject): { readonly managedFields?: Json } {
  const managedFields = isJsonObject(metadata) ? metadata['managedFields'] : undefined;
  return isJsonArray(managedFields) && managedFields.length === 0 ? { managedFields: [{}] } : {};
}

function goTypeOf(value: Json): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'boolean') return 'bool';
  return typeof value === 'object' ? 'number' : typeof value;
}

/** k8s: summarizeData; hexadecimal unless it looks like JSON. */
function summary(bytes: Uint8Array): string {
  if (bytes.length === 0) return '<empty>';
  const isCut = bytes.length > SUMMARY_BYTES;
  const head = Buffer.from(bytes.subarray(0, SUMMARY_BYTES));
  const text = bytes[0] === 0x7b ? head.toString('utf8') : head.toString('hex');
  return isCut ? `${text} ...` : text;
}
