/** Decodes what the inspection routes send. */

/** A failed call. */
export class RouteError extends Error {
  override readonly name = 'RouteError';
  /** The HTTP status, or 0 without a response. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }

  /** Whether any other call would have failed too. */
  get isDisconnect(): boolean {
    return [0, 401, 502].includes(this.code);
  }

  /** Whether the same call may succeed later, as when the store has a quorum again. */
  get isTemporary(): boolean {
    return this.isDisconnect || this.code >= 500;
  }
}

/** Keeps 64-bit integers exact, as bigints, if the engine gives a reviver the source text. */
export function parseJson(text: string): unknown {
  if (!/[:,[]-?\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(text, (_key, value: unknown, context?: { source?: string }) => {
    const source = context?.source ?? '';
    return /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? BigInt(source) : value;
  });
}
