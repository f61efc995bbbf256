/**
 * Passes the keys of each handshake on to the other peers. A member catches up before it rejects a
 * token, and the leader's response follows the keys, so it needs no link to the token's issuer.
 */
import type { PeerTransport } from '../../../raft';
import type { MemberKeys } from '../../wire';

/**
 * The first byte of a relayed message. Other application data is protobuf, and never starts with 0.
 */
const MARK = 0;

/** Sends all keys that this member knows to every connected peer. */
export function sendKeys(keys: MemberKeys, transport: PeerTransport): void {
  const data = Buffer.concat([Buffer.of(MARK), Buffer.from(keys.announce().join('\n'))]);
  transport.sendApplication(data, undefined, { isUrgent: true });
}

/** The keys in a peer's application data; undefined if it holds something else. */
export function keysIn(data: Uint8Array): readonly string[] | undefined {
  return data[0] === MARK ? Buffer.from(data).toString('utf8', 1).split('\n') : undefined;
}
