/** Describes the ports under test. */
import type { Audience } from '../pieces/requests';

/** A port on loopback, or a Unix socket, of a process that the test has started. */
export interface Port extends Audience {
  readonly name: string;
  /** A number on 127.0.0.1, or a path. */
  readonly address: number | string;
  readonly isTls: boolean;
  readonly hasHttp2: boolean;
  /** A client certificate that the port trusts. */
  readonly identity?: { readonly cert: string; readonly key: string };
  /** The port's share of the sequences. Default 1. */
  readonly weight?: number;
  /** What a well-behaved client asks for and gets, if not the usual for its API. */
  readonly path?: string;
  readonly status?: number;
}

/** The number at the end of `host:port` or of a URL's origin. */
export function portNumber(address: string | undefined): number {
  const digits = /127\.0\.0\.1:(\d+)/.exec(address ?? '')?.[1];
  if (digits === undefined) throw new Error(`${address} is no port on loopback`);
  return Number(digits);
}
