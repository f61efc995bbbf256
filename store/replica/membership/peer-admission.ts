/**
 * Keeps programs without a credential out of Raft, where authentication is enabled and peers have
 * no certificates, or none that differ from the clients' (S51).
 *
 * Every hello needs a proof. A log ID is none, because any client can read it before `auth enable`.
 *
 *   proof       ticket · space · signature · two spaces · index
 *   ticket      derived from the secret of the auth table. A new member asks for it, as root.
 *   signature   by the sender's key, which another peer may have passed on. It admits a new leader
 *               to a member that has missed a change of the secret.
 *   index       where the sender knows that authentication was enabled (`auth-evidence.ts`), or 0
 *
 * Two members that share no secret trust what responds at each other's address. Each refuses the
 * other's hello with a fingerprint of its own signature, by which its next hello is recognized.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { PeerTransportOptions } from '../../../raft';
import { peersOf } from '../../../raft/service';
import { storeError } from '../../errors';
import { askTicket, withLogin, type MemberKeys } from '../../wire';
import type { ReplicaOptions } from '../replica-options';
import type { StateStore } from '../../state';
import type { AuthEvidence } from './auth-evidence';
import type { AuthHearing } from './auth-hearing';
import type { AuthSpread } from './auth-spread';

type PeerAdmission = NonNullable<PeerTransportOptions['admission']>;
type Hello = Parameters<PeerAdmission['judge']>[0];

/**
 * The timeout of a ticket request: a login costs a bcrypt hash, and the response needs a leader.
 */
const TICKET_TIMEOUT_MS = 10_000;

/** What an admission reads, and how it stops its member. */
interface AdmissionParts {
  readonly options: Pick<ReplicaOptions, 'config' | 'network' | 'clock' | 'peerUrlsOf'>;
  readonly state: { readonly current: Pick<StateStore, 'auth' | 'members' | 'applied'> };
  readonly keys: MemberKeys;
  readonly evidence: Pick<AuthEvidence, 'index' | 'note' | 'isAwaiting'>;
  readonly spread?: Pick<AuthSpread, 'onHello'>;
  readonly hearing?: Pick<AuthHearing, 'settle' | 'onHello' | 'onRefused'>;
  readonly fail: (error: unknown) => void;
}

/** Handles both sides of a handshake: checks the proofs of peers, and gets this member's own. */
export class MemberAdmission implements PeerAdmission {
  readonly fingerprint: string;
  readonly #parts: AdmissionParts;
  readonly #signature: string;
  /** The last refusal from each peer's address. */
  readonly #refusals = new Map<string, string>();
  #granted: string | undefined;
  #hasAcceptedPeer = false;
  #isAsking = false;
  #wasEnabled: boolean;

  constructor(parts: AdmissionParts) {
    this.#parts = parts;
    this.#wasEnabled = parts.state.current.auth().isEnabled;
    const { memberId } = parts.options.config;
    this.#signature = parts.keys.sign(helloText(memberId));
    this.fingerprint = parts.keys.fingerprint(memberId, this.#signature);
  }

  /** Call it after each applied batch. */
  onApplied(): void {
    const { state, evidence } = this.#parts;
    const { isEnabled } = state.current.auth();
    if (isEnabled && !this.#wasEnabled) evidence.note(state.current.applied().index);
    this.#wasEnabled = isEnabled;
    // Ends the wait now, because authentication may be disabled again before anyone asks.
    evidence.isAwaiting(state.current);
  }

  proof(): string {
    const { options, state, keys } = this.#parts;
    const { memberId } = options.config;
    // While a new member replays the log, its own secret may be a former one.
    const granted = this.#isRecorded() ? undefined : this.#granted;
    const ticket = granted ?? keys.ticket(memberId, state.current.auth()) ?? '';
    const own = state.current.auth().isEnabled ? state.current.applied().index : 0;
    return `${ticket} ${this.#signature}  ${Math.max(own, this.#parts.evidence.index)}`;
  }

  judge(hello: Hello, isDialled: boolean, isKnown = false): ReturnType<PeerAdmission['judge']> {
    const { options, state, keys } = this.#parts;
    const { memberId, proof = '' } = hello;
    const { isMutuallyAuthenticated = false, hasCertifiedPeers = false } = options.config;
    const isCertified = hasCertifiedPeers && !(isDialled && this.#hasPlainUrl(memberId));
    const isProof = isCertified && options.config.isPeerCaShared !== true;
    if (isMutuallyAuthenticated || isProof) return 'admitted';
    const { isEnabled } = state.current.auth();
    if (!isEnabled && !this.#expectsAuthentication()) return 'admitted';
    const [ticket = '', signature = ''] = proof.split(' ');
    if (keys.isTicket(ticket, memberId, state.current.auth())) return 'admitted';
    if (keys.isSigned(helloText(memberId), signature)) return 'admitted';
    // Only a founder votes before its first contact. It was listed before there were users.
    // A member that is behind cannot check tickets yet, and relies on the addresses that it has.
    const mustVote = isEnabled && state.current.members().members.has(memberId);
    const trusted = mustVote ? state.current.applied().confState.voters : this.#peerIds();
    if (!isKnown && !trusted.includes(memberId)) return 'unproven';
    const fingerprint = keys.fingerprint(memberId, signature);
    const isRecognized = this.#refusals.get(memberId)?.endsWith(fingerprint);
    return isDialled || isRecognized === true ? 'admitted' : 'undialled';
  }

  onUndialled(peerId: string, refusal: string): void {
    if (this.#peerIds().includes(peerId)) this.#refusals.set(peerId, refusal);
  }

  onDialEnded(peerId: string, isUndialled: boolean): void {
    if (isUndialled) this.#parts.hearing?.onRefused(peerId);
    else this.#parts.hearing?.settle(peerId);
  }

  onAccepted({ memberId, proof }: Hello): void {
    this.#hasAcceptedPeer = true;
    const index = Number(proof?.split(' ')[3]);
    this.#parts.evidence.note(index);
    this.#parts.spread?.onHello(memberId, index);
    this.#parts.hearing?.onHello(memberId);
  }

  onUnproven(address: string): boolean {
    const { options, state, fail } = this.#parts;
    // There, the rejection concerns the certificate.
    if (options.config.isMutuallyAuthenticated === true) return false;
    const isNew = state.current.applied().index === 0;
    if (!isNew && options.config.joinLogin === undefined) return false;
    if (!this.#isAsking) this.#ask(address).catch(fail);
    return true;
  }

  /** Asks a peer for a ticket, even without a login: the response tells a denial from a lag. */
  async #ask(address: string): Promise<void> {
    this.#isAsking = true;
    const { config, network, clock } = this.#parts.options;
    const edges = {
      network: withLogin(network, config.joinLogin ?? {}),
      clock,
      expectedClusterId: config.clusterId,
    };
    const { ticket, denial } = await askTicket(edges, address, config.memberId, TICKET_TIMEOUT_MS);
    this.#isAsking = false;
    this.#granted = ticket ?? this.#granted;
    if (denial !== undefined && this.#parts.state.current.applied().index === 0) {
      throw joinDenied(config.joinLogin?.user, denial);
    }
  }

  /**
   * Whether to assume authentication. A new member's state does not show it, and its hello would
   * give its ticket away. Only a peer that admits it without a ticket shows that none is needed.
   */
  #expectsAuthentication(): boolean {
    const { options, state, evidence } = this.#parts;
    if (state.current.applied().index < evidence.index) return true;
    if (evidence.isAwaiting(state.current)) return true;
    const { isJoining = false, joinLogin } = options.config;
    if (!isJoining || joinLogin === undefined || this.#isRecorded()) return false;
    return this.#granted !== undefined || !this.#hasAcceptedPeer;
  }

  /** Whether this member has applied the entry that records its first contact. */
  #isRecorded(): boolean {
    const { options, state } = this.#parts;
    return (state.current.members().members.get(options.config.memberId)?.logId ?? NO_ID) !== NO_ID;
  }

  /** Whether a peer has an `http:` URL, which even a member with TLS dials without it. */
  #hasPlainUrl(memberId: string): boolean {
    const { options, state } = this.#parts;
    const peers = peersOf(state.current.members(), options.config.peers);
    const urls = options.peerUrlsOf?.(peers.find(({ id }) => id === memberId)?.address ?? '');
    return urls?.some((url) => url.startsWith('http:')) === true;
  }

  #peerIds(): readonly string[] {
    const { options, state } = this.#parts;
    return peersOf(state.current.members(), options.config.peers).map(({ id }) => id);
  }
}

/** The error of a member that may not join, because of `denial`. */
export function joinDenied(user: string | undefined, denial: string): Error {
  const cause = user === undefined ? 'authentication is enabled' : denial;
  return storeError(
    'STORE_AUTH_REFUSED',
    `Cannot join the cluster${user === undefined ? '' : ` as ${user}`}: ${cause}. Name a user with ` +
      'the root role: pass --join-user NAME:PASSWORD, or "joinUser" and "joinPassword" to ' +
      'openStore. Without that flag, keelson etcd joins as root with ETCD_ROOT_PASSWORD.',
  );
}

function helloText(memberId: string): string {
  return `hello ${memberId}`;
}
