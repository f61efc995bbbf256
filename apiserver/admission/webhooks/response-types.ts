/** Decodes the `response` of an AdmissionReview as Go does: by type, dropping unknown fields. */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import type { Status } from '../../machinery/status';
import { goJsonType, WebhookError } from '../../webhook';

/** A webhook's verdict. */
export interface AdmissionResponse {
  readonly uid?: string;
  readonly allowed?: boolean;
  readonly status?: Partial<Status>;
  readonly patch?: Uint8Array;
  readonly patchType?: string;
  readonly auditAnnotations?: Readonly<Record<string, string>>;
  readonly warnings?: readonly string[];
}

const STRUCTS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'v1.AdmissionResponse': {
    uid: 'string',
    allowed: 'bool',
    status: 'v1.Status',
    patch: '[]uint8',
    patchType: 'string',
    auditAnnotations: 'map[string]string',
    warnings: '[]string',
  },
  'v1.Status': { message: 'string', reason: 'string', details: 'v1.StatusDetails', code: 'int32' },
  'v1.StatusDetails': {
    name: 'string',
    group: 'string',
    kind: 'string',
    uid: 'string',
    causes: '[]v1.StatusCause',
    retryAfterSeconds: 'int32',
  },
  'v1.StatusCause': { reason: 'string', message: 'string', field: 'string' },
};

/** Returns undefined if there is no response. Throws a `WebhookError` for a wrong type. */
export function decodeAdmissionResponse({ response }: JsonObject): AdmissionResponse | undefined {
  if (response === undefined || response === null) return undefined;
  return decode(
    response,
    'v1.AdmissionResponse',
    'AdmissionReview',
    'response',
  ) as AdmissionResponse;
}

function decode(value: Json, type: string, struct: string, path: string): unknown {
  const fields = STRUCTS[type];
  if (value === null) return fields === undefined ? '' : {};
  if (type === goJsonType(value)) return value;
  if (type === 'int32' && typeof value === 'number' && value === (value | 0)) return value;
  if (type === 'uint8' && typeof value === 'number' && value === (value & 0xff)) return value;
  if (type === '[]uint8' && typeof value === 'string') return decodeBase64(value);
  if (type.startsWith('[]') && isJsonArray(value)) {
    const items = value.map((item) => decode(item, type.slice(2), struct, path));
    // Go also reads bytes from a list of numbers.
    return type === '[]uint8' ? Uint8Array.from(items, Number) : items;
  }
  if (type.startsWith('map') && isJsonObject(value)) {
    const entries = Object.entries(value);
    return Object.fromEntries(
      entries.map(([key, item]) => [key, decode(item ?? null, 'string', struct, path)]),
    );
  }
  if (fields !== undefined && isJsonObject(value)) {
    const decoded: Record<string, unknown> = {};
    for (const [name, fieldType] of Object.entries(fields)) {
      const field = value[name] ?? null;
      if (field === null) continue;
      decoded[name] = decode(field, fieldType, type.replace('v1.', ''), `${path}.${name}`);
    }
    return decoded;
  }
  const target = `Go struct field ${struct}.${path} of type ${type}`;
  throw new WebhookError(`json: cannot unmarshal ${goJsonType(value)} into ${target}`);
}

function decodeBase64(wrapped: string): Uint8Array {
  const text = wrapped.replace(/[\r\n]/g, '');
  const illegal = text.replace(/={1,2}$/, '').search(/[^A-Za-z0-9+/]/);
  if (illegal === -1 && text.length % 4 === 0) return Buffer.from(text, 'base64');
  const offset = illegal === -1 ? text.length - (text.length % 4) : illegal;
  throw new WebhookError(`illegal base64 data at input byte ${offset}`);
}
