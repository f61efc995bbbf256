/**
 * Proves that a running member issued a token or forwarded a call (S51).
 *
 * Each process makes a key pair that it never stores, so no backup or copied directory can sign.
 * Members exchange the public keys that they know in the peer handshake. A token thus outlives the
 * member that issued it, and a restarted member learns its own earlier keys from its peers.
 *
 *   announced   member ID · space · incarnation · space · public key
 *   signature   the first characters of the public key · the signature proper
 */
import type { Credentials, Signer } from '../../../base/ports/credentials';

/** Per member: tokens stay valid through three of its restarts. */
const KEYS_KEPT = 4;
const KEY_ID_LENGTH = 8;
/** What a member signs to log in to another. A token's text always has a dot. */
export const MEMBER_LOGIN = 'member';

interface MemberKey {
  readonly incarnation: number;
  readonly publicKey: string;
}

/** This process's key, and the public keys of all members. */
export class MemberKeys {
  readonly #credentials: Credentials;
  readonly #signer: Signer;
  readonly #memberId: string;
  readonly #peerIds: () => readonly string[];
  /** By member ID, the newest first. */
  readonly #keys = new Map<string, readonly MemberKey[]>();
  /** Whether a peer's last handshake had keys. */
  readonly #signs = new Map<string, boolean>();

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

  /** Whether a peer runs 0.4.0 or older, so that a signature cannot be demanded yet. */
  get hasKeylessPeer(): boolean {
    return this.#peerIds().some((id) => this.#signs.get(id) === false);
  }

  /** Whether a peer has made no handshake with this process. */
  get hasUnknownPeer(): boolean {
    return this.#peerIds().some((id) => !this.#signs.has(id));
  }

  /** The keys for a handshake. */
  announce(): readonly string[] {
    return [this.#memberId, ...this.#peerIds()].flatMap((id) =>
      (this.#keys.get(id) ?? []).map((key) => `${id} ${key.incarnation} ${key.publicKey}`),
    );
  }

  /** Takes the keys of a peer's handshake. */
  learn(peerId: string, announced: readonly string[]): void {
    this.#signs.set(peerId, announced.length > 0);
    for (const text of announced) {
      const [, id, incarnation, publicKey = ''] = /^(\w+) (\d+) (\S+)$/.exec(text) ?? [];
      if (id !== undefined) this.#add(id, { incarnation: Number(incarnation), publicKey });
    }
  }

  sign(text: string): string {
    return this.#signer.publicKey.slice(0, KEY_ID_LENGTH) + this.#signer.sign(text);
  }

  isSigned(text: string, signature: string): boolean {
    const [keyId, proper] = [signature.slice(0, KEY_ID_LENGTH), signature.slice(KEY_ID_LENGTH)];
    const key = [...this.#keys.values()].flat().find((each) => each.publicKey.startsWith(keyId));
    return key !== undefined && this.#credentials.isSignedBy(text, key.publicKey, proper);
  }

  #add(memberId: string, key: MemberKey): void {
    const known = this.#keys.get(memberId) ?? [];
    if (known.some(({ publicKey }) => publicKey === key.publicKey)) return;
    const all = [key, ...known].sort((a, b) => b.incarnation - a.incarnation);
    this.#keys.set(memberId, all.slice(0, KEYS_KEPT));
  }
}
