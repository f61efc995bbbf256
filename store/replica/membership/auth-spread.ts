/**
 * Tracks which peers are not known to have `auth enable` (S51). A member that is cut off while it
 * runs cannot know what it missed, and serves its keys to anyone. So the others name it.
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import { delay } from '../../../base/ports/clock';
import type { PeerTransport } from '../../../raft';
import type { MemberAuthentication } from '../../member-authentication';
import type { StateStore } from '../../state';
import { askEndpoint, withLogin } from '../../wire';
import type { ReplicaOptions } from '../replica-options';
import type { ClientUrls } from './client-urls';

const STATUS_TIMEOUT_MS = 1_000;
/** Between two rounds of status requests to the connected peers that lag. */
const POLL_MS = { first: 100, max: 5_000 };
/** How long a healthy peer may take to apply `auth enable` before the log names it. */
const GRACE_MS = 1_000;

interface SpreadParts {
  readonly options: Pick<ReplicaOptions, 'config' | 'network' | 'clock' | 'logger'>;
  readonly state: { readonly current: Pick<StateStore, 'auth' | 'members' | 'applied'> };
  readonly clientUrls: Pick<ClientUrls, 'nameOf'>;
  readonly peers: () => ReturnType<PeerTransport['peers']>;
  readonly fail: (error: unknown) => void;
}

/** What this member knows of its peers' authentication. A restart forgets it. */
export class AuthSpread {
  readonly #parts: SpreadParts;
  readonly #stop = new AbortController();
  /** By member ID: the peer has applied this index, or serves no client until it has. */
  readonly #reached = new Map<string, number>();
  /** An index from which authentication has been enabled; undefined while it is not. */
  #enabledAt: number | undefined;
  #isPolling = false;

  constructor(parts: SpreadParts) {
    this.#parts = parts;
    const { current } = parts.state;
    if (current.auth().isEnabled) this.#enabledAt = current.applied().index;
  }

  /** For the member's status; undefined while it takes authentication for disabled. */
  report(isMissed: boolean): MemberAuthentication | undefined {
    if (this.#enabledAt === undefined && !isMissed) return undefined;
    return { isMissed, unconfirmed: this.#names() };
  }

  #names(): readonly string[] {
    const { state, clientUrls } = this.#parts;
    const { members } = state.current.members();
    return this.#unconfirmed().map((id) => clientUrls.nameOf(id) ?? members.get(id)?.name ?? id);
  }

  /** The IDs of those peers. A learner that has never started would serve no client anyway. */
  #unconfirmed(): readonly string[] {
    const enabledAt = this.#enabledAt;
    if (enabledAt === undefined) return [];
    const { options, state } = this.#parts;
    const voters: readonly string[] = state.current.applied().confState.voters;
    return [...state.current.members().members.values()]
      .filter(({ memberId, logId }) => logId !== NO_ID || voters.includes(memberId))
      .map(({ memberId }) => memberId)
      .filter((id) => id !== options.config.memberId && (this.#reached.get(id) ?? 0) < enabledAt);
  }

  /** Call it after each applied batch. */
  onApplied(): void {
    const { state, fail } = this.#parts;
    if (!state.current.auth().isEnabled) this.#enabledAt = undefined;
    else if (this.#enabledAt === undefined) {
      this.#enabledAt = state.current.applied().index;
      this.#poll().catch(fail);
      this.#warnLater().catch(fail);
    }
  }

  /** `index` is where the peer's hello says that authentication was enabled, or 0. */
  onHello(peerId: string, index: number): void {
    this.#note(peerId, index);
    this.#poll().catch(this.#parts.fail);
  }

  stop(): void {
    this.#stop.abort();
  }

  #note(peerId: string, index: number): void {
    if (index > (this.#reached.get(peerId) ?? 0)) this.#reached.set(peerId, index);
  }

  /** Runs until no connected peer is unconfirmed. The next hello starts it again. */
  async #poll(): Promise<void> {
    if (this.#isPolling || this.#unconfirmed().length === 0) return;
    this.#isPolling = true;
    const { options, peers } = this.#parts;
    const { network, clock, config } = options;
    const edges = { network: withLogin(network, { isMember: true }, config.clusterId), clock };
    for (let pauseMs = POLL_MS.first; ; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
      await delay(clock, pauseMs, this.#stop.signal);
      const unconfirmed = this.#unconfirmed();
      const due = peers().filter(({ id, isConnected }) => isConnected && unconfirmed.includes(id));
      if (due.length === 0 || this.#stop.signal.aborted) break;
      const asked = due.map(({ address }) => askEndpoint(edges, address, STATUS_TIMEOUT_MS));
      for (const each of await Promise.all(asked)) {
        if (each.reachable) this.#note(each.status.memberId, each.status.appliedIndex);
      }
    }
    this.#isPolling = false;
  }

  async #warnLater(): Promise<void> {
    const { options } = this.#parts;
    await delay(options.clock, GRACE_MS, this.#stop.signal);
    const names = this.#names();
    if (names.length === 0 || this.#stop.signal.aborted) return;
    options.logger?.warn(
      'authentication is enabled, but these members are not known to have it yet. One that is ' +
        'running, but cut off from its peers, serves serializable reads to anyone',
      { members: names.join(',') },
    );
  }
}
