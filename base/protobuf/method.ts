/** The methods of a generated service. */
import type { MessageType } from './message-type';

/** Which directions are streams. */
export type MethodKind = 'unary' | 'serverStream' | 'duplex';

/** A gRPC method. */
export interface Method<Kind extends MethodKind, Request extends object, Response extends object> {
  readonly kind: Kind;
  /** `/package.Service/Method`. */
  readonly path: string;
  /** Where the JSON gateway serves it. */
  readonly httpPaths: readonly string[];
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
}
