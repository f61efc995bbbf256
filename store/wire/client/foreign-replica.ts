/** Tells by its hello whether a replica belongs to the cluster that the caller means. */
import { NO_ID } from '../../../base/encoding/hex-id';
import { readServerFrame } from '../codec/server-codec';
import type { ServerBody } from '../messages';

export type Hello = Extract<ServerBody, { readonly kind: 'hello' }>;

/** The reason against a member that is empty, and so only guesses its cluster's ID. */
export function whyEmpty(hello: Hello | undefined): string | undefined {
  if (hello?.memberId !== NO_ID) return undefined;
  const { waitReason } = hello;
  return `it has no data yet${waitReason === undefined ? '' : `, and waits: ${waitReason}`}`;
}

/** Why the replica must not be used by a caller that means the cluster `expectedId`, if any. */
export function whyForeign(hello: Hello, expectedId: string | undefined): string | undefined {
  const { clusterId } = hello;
  if (expectedId === undefined || clusterId === expectedId) return undefined;
  return whyEmpty(hello) ?? `it belongs to cluster ${clusterId}, not ${expectedId}`;
}

/** The hello with which a link's first frame begins, if it does. */
export function helloIn(frame: Uint8Array): Hello | undefined {
  try {
    const body = readServerFrame(frame)[0]?.body;
    return body?.kind === 'hello' ? body : undefined;
  } catch (error) {
    // The connection reads the frame too, and reports it.
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
