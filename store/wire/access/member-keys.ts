/**
 * Proves that a running member issued a token or forwarded a call (S51).
 *
 * Each process makes a key pair that it never stores, so no backup or copied directory can sign.
 * Members exchange the public keys that they know in the peer handshake, and pass them on. A token
 * thus outlives its issuer, and a restarted member learns its own earlier keys from its peers.
 *
 *   announced   member ID · space · incarnation · space · public key
 *   signature   the first characters of the public key · the signature proper
 */
import type { Credentials, Signer } from '../../../base/ports/credentials';
import type { AuthTable } from '../../auth';

/** Per member: tokens stay valid through three of its restarts. */
const KEYS_KEPT = 4;
/** How many members' keys are kept although they were removed, or are not listed here yet. */
const UNLISTED_KEPT = 16;
const KEY_ID_LENGTH = 8;
/** What a member signs to log in to another. A token's text always has a dot. */
export const MEMBER_LOGIN = 'member';

interface MemberKey {
  readonly incarnation: number;
  readonly publicKey: string;
}

/** This process's key, and the public keys of all members. */
export class MemberKeys {
  /** Called after each handshake. */
  onLearned: (() => void) | undefined;
  readonly #credentials: Credentials;
  readonly #signer: Signer;
  readonly #memberId: string;
  readonly #peerIds: () => readonly string[];
  /** By member ID, the newest first. */
  readonly #keys = new Map<string, readonly MemberKey[]>();

  constructor(
    credentials: Credentials,
    { memberId, incarnation }: { readonly memberId: string; readonly incarnation: number },
    peerIds: () => readonly string[] = () => [],
  ) {
    this.#credentials = credentials;
    this.#signer = credentials.makeSigner();
    this.#memberId = memberId;
    this.#peerIds = peerIds;
    this.#add(memberId, { incarnation, publicKey: this.#signer.publicKey });
  }

  /** The keys for a handshake. */
  announce(): readonly string[] {
    return this.#memberIds().flatMap((id) =>
      (this.#keys.get(id) ?? []).map((key) => `${id} ${key.incarnation} ${key.publicKey}`),
    );
  }

  /** Takes the keys of a peer's handshake. */
  learn(announced: readonly string[]): void {
    this.merge(announced);
    this.onLearned?.();
  }

  /** Takes the keys that a peer knows. */
  merge(announced: readonly string[]): void {
    for (const text of announced) {
      const [, id, incarnation, publicKey = ''] = /^(\w+) (\d+) (\S+)$/.exec(text) ?? [];
      if (id !== undefined) this.#add(id, { incarnation: Number(incarnation), publicKey });
    }
    const listed = this.#memberIds();
    const unlisted = [...this.#keys.keys()].filter((id) => !listed.includes(id));
    for (const id of unlisted.slice(0, -UNLISTED_KEPT)) this.#keys.delete(id);
  }

  sign(text: string): string {
    return this.#signer.publicKey.slice(0, KEY_ID_LENGTH) + this.#signer.sign(text);
  }

  isSigned(text: string, signature: string): boolean {
    const keyId = signature.slice(0, KEY_ID_LENGTH);
    const proper = signature.slice(KEY_ID_LENGTH);
    const key = [...this.#keys.values()].flat().find((each) => each.publicKey.startsWith(keyId));
    return key !== undefined && this.#credentials.isSignedBy(text, key.publicKey, proper);
  }

  /** Whether a signature names the key of a present member's latest process. It may be forged. */
  isCurrent(signature: string): boolean {
    const keyId = signature.slice(0, KEY_ID_LENGTH);
    return this.#memberIds().some((id) => this.#newest(id)?.slice(0, KEY_ID_LENGTH) === keyId);
  }

  /** What admits a member to Raft; undefined while authentication is off. */
  ticket(memberId: string, { isEnabled, tokenSecret }: AuthTable): string | undefined {
    return isEnabled ? this.#credentials.sign(`ticket ${memberId}`, tokenSecret) : undefined;
  }

  isTicket(ticket: string, memberId: string, { isEnabled, tokenSecret }: AuthTable): boolean {
    return isEnabled && this.#credentials.isSigned(`ticket ${memberId}`, tokenSecret, ticket);
  }

  /** Identifies a member's signature, without revealing it. */
  fingerprint(memberId: string, signature: string): string {
    return this.#credentials.sign(`pass ${memberId}`, signature);
  }

  #memberIds(): readonly string[] {
    return [this.#memberId, ...this.#peerIds()];
  }

  #newest(memberId: string): string | undefined {
    return this.#keys.get(memberId)?.[0]?.publicKey;
  }

  #add(memberId: string, key: MemberKey): void {
    const known = this.#keys.get(memberId) ?? [];
    const isSame = ({ publicKey, incarnation }: MemberKey): boolean =>
      publicKey === key.publicKey && incarnation === key.incarnation;
    if (known.some(isSame)) return;
    const all = [key, ...known].sort((a, b) => b.incarnation - a.incarnation);
    this.#keys.set(memberId, all.slice(0, KEYS_KEPT));
  }
}
