/**
 * How a gRPC call ends: a code and a text, in the trailers `grpc-status` and `grpc-message`. Shared
 * by server and client.
 */

/** The codes of gRPC. */
export const GRPC_CODES = {
  ok: 0,
  cancelled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The name of a code other than `ok`. */
export type GrpcErrorCode = Exclude<keyof typeof GRPC_CODES, 'ok'>;

/** The trailers that end a call. */
export type GrpcTrailers = Readonly<{ 'grpc-status': string; 'grpc-message'?: string }>;

/** A call that ended with another code than `ok`. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError';
  readonly code: GrpcErrorCode;

  constructor(code: GrpcErrorCode, message: string, options: ErrorOptions = {}) {
    super(message, options);
    this.code = code;
  }
}

/** The trailers must fit in one HTTP/2 frame, and a character encodes to up to nine bytes. */
const MESSAGE_LETTERS_MAX = 1_024;

/** The trailers that end a call with `error`, or successfully without one. */
export function trailersOf(error: GrpcError | undefined): GrpcTrailers {
  if (error === undefined) return { 'grpc-status': '0' };
  const status = String(GRPC_CODES[error.code]);
  const message = error.message.slice(0, MESSAGE_LETTERS_MAX);
  return { 'grpc-status': status, 'grpc-message': encodeGrpcMessage(message) };
}

/** The error that the trailers report; undefined on success. */
export function errorOfTrailers(
  trailers: Readonly<Record<string, string | readonly string[] | undefined>>,
): GrpcError | undefined {
  const status = Number(trailers['grpc-status'] ?? GRPC_CODES.unknown);
  if (status === GRPC_CODES.ok) return undefined;
  const names = Object.keys(GRPC_CODES) as (keyof typeof GRPC_CODES)[];
  const code = names.find((name) => GRPC_CODES[name] === status) ?? 'unknown';
  const message = decodeGrpcMessage(String(trailers['grpc-message'] ?? ''));
  return new GrpcError(code as GrpcErrorCode, message);
}

/** Percent-encodes what a header cannot carry: all but printable ASCII, and `%`. */
export function encodeGrpcMessage(text: string): string {
  const isPlain = /^[ -$&-~]*$/;
  if (isPlain.test(text)) return text;
  return Array.from(Buffer.from(text), (byte) => {
    const letter = String.fromCharCode(byte);
    return isPlain.test(letter) ? letter : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }).join('');
}

/** Reverses {@link encodeGrpcMessage}. Invalid escapes are left unchanged. */
export function decodeGrpcMessage(text: string): string {
  const bytes = text.replace(/%([0-9a-fA-F]{2})/g, (_, digits: string) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  );
  return Buffer.from(bytes, 'latin1').toString();
}
