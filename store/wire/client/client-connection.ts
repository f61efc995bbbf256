/** One link from a client to a replica. It is usable once the replica's release is known. */
import {
  describeClose,
  type CloseReason,
  type Link,
  type LinkHandler,
  type Network,
} from '../../../base/ports/network';
import { RELEASE_NUMBER } from '../../../base/releases';
import type { LogMarks } from '../../founding';
import type { WriteAttempt } from '../../write-id';
import { writeClientMessage } from '../codec/client-codec';
import { WIRE_LIMITS } from '../flow-control';
import { FrameCork } from '../frame-cork';
import {
  PROTOCOL_VERSION,
  type ClaimRequest,
  type ClientBody,
  type LeaderView,
  type ServerMessage,
  type TurnGrant,
  type TurnKeys,
} from '../messages';
import { whyReplicaIsIncompatible } from '../releases';
import { readServerFrame } from '../codec/server-codec';
import { whyEmpty, whyForeign, type Hello } from './foreign-replica';
import { ListParts } from './list-parts';

/** The owner's callbacks. None is called after `onGone`. */
export interface ClientConnectionOwner {
  /** If set, a replica of another cluster is left at its hello. It gets no frame or password. */
  readonly expectedClusterId?: string | undefined;
  /** The replica introduced itself: requests may be sent. */
  onReady(connection: ClientConnection): void;
  onMessage(connection: ClientConnection, message: ServerMessage): void;
  /** The replica's term or leader has changed. */
  onHealth(connection: ClientConnection): void;
  /** The replica stops soon, or the link is stale: nothing new should be sent to it. */
  onGoodbye(connection: ClientConnection): void;
  /** The last moment to add to the frame of this turn. */
  beforeFlush(connection: ClientConnection): void;
  /** The link has closed, or could not be established. */
  onGone(connection: ClientConnection, reason: string): void;
}

/** A place in a member's queue. Its owner must end it, whether or not it was granted. */
export interface MemberTurn {
  readonly id: number;
  /** Resolves when the caller may proceed, with false if it has to do so without a turn. */
  readonly isGranted: Promise<boolean>;
  /** Makes or changes its claim, one call at a time. */
  readonly claim: (request: ClaimRequest) => Promise<TurnGrant>;
  readonly end: () => void;
}

/** On a slow link, a larger request can hold up those behind it for long. */
const LARGE_REQUEST_BYTES = 32 * 1024;

const NOT_GRANTED: TurnGrant = { isGranted: false };

/** A connection from dialling to its end. */
export class ClientConnection implements LinkHandler {
  readonly address: string;
  readonly #owner: ClientConnectionOwner;
  readonly #link: Link;
  readonly #listParts = new ListParts();
  readonly #cork: FrameCork;
  /** Unlike requests, turns have no deadline, and do not move to another replica. */
  readonly #turns = new Map<number, (grant: TurnGrant) => void>();
  #hasSaidGoodbye = false;
  #state: 'dialling' | 'ready' | 'gone' = 'dialling';
  #isIncompatible = false;
  #isForeign = false;
  #hasNamedRelease = false;
  #hello: Hello | undefined;
  #hasLeader = false;
  #leaderView: LeaderView | undefined;
  /** The last large request, until its response. */
  #largeId: number | undefined;
  #frames = 0;
  #bytesAtFrame = 0;
  /** The calls of `checkSilence` since `progress` has had this value. */
  #silence = { progress: 0, checks: 0 };
  /** The requests to mark as sent once the current frame has left. */
  #inFrame: { isSent: boolean }[] = [];

  constructor(
    network: Network,
    address: string,
    owner: ClientConnectionOwner,
    waitsForInput = false,
  ) {
    this.address = address;
    this.#owner = owner;
    this.#link = network.dial(address, 'kv', this);
    this.#cork = new FrameCork(this.#link, {
      waitsForInput,
      beforeFlush: () => this.#owner.beforeFlush(this),
      afterFlush: (isSent) => this.#afterFlush(isSent),
    });
  }

  get isGone(): boolean {
    return this.#state === 'gone';
  }

  get isReady(): boolean {
    return this.#state === 'ready';
  }

  /** The replica's cluster; known once ready. */
  get clusterId(): string {
    return this.#hello?.clusterId ?? '';
  }

  /** Set if the replica has no data yet. */
  get whyEmpty(): string | undefined {
    return whyEmpty(this.#hello);
  }

  /** The replica's release number; known once ready. */
  get release(): number | undefined {
    return this.#hello?.release;
  }

  get memberId(): string {
    return this.#hello?.memberId ?? '';
  }

  /** Empty if the replica names none. */
  get logMarks(): LogMarks {
    return this.#hello?.logMarks ?? [];
  }

  /** Whether it has ended because the replica's release does not work with this one. */
  get isIncompatible(): boolean {
    return this.#isIncompatible;
  }

  /** Whether it has ended because the replica has another cluster's ID or CA. */
  get isForeign(): boolean {
    return this.#isForeign;
  }

  /** Undefined for a store without elections, like `leaderView`. */
  get electionTimeoutMs(): number | undefined {
    return this.#hello?.electionTimeoutMs;
  }

  get leaderView(): LeaderView | undefined {
    return this.#leaderView;
  }

  get hasLeader(): boolean {
    return this.#hasLeader;
  }

  /** The request whose result is arriving in parts. */
  get arrivingId(): number | undefined {
    return this.#listParts.arrivingId;
  }

  /** Changes with each frame, and while one is on its way. If it stops, the peer is dead. */
  get progress(): number {
    return this.#frames + (this.#link.receivedBytes ?? 0);
  }

  /** Whether bytes have arrived since the last whole frame. */
  get isInFrame(): boolean {
    return (this.#link.receivedBytes ?? 0) > this.#bytesAtFrame;
  }

  /** Whether large data may be on its way, in either direction. */
  get isBusy(): boolean {
    return this.isInFrame || this.#largeId !== undefined;
  }

  /** Calls of `checkSilence` since the last progress. */
  get silentChecks(): number {
    return this.#silence.progress === this.progress ? this.#silence.checks : 0;
  }

  /** How many pairs of a list have arrived in parts. */
  listedPairs(id: number): number {
    return this.#listParts.pairsOf(id);
  }

  /** Counts a check, and pings the replica unless a ping is still unanswered. */
  checkSilence(): void {
    this.#silence = { progress: this.progress, checks: this.silentChecks + 1 };
    if (this.#silence.checks === 1) this.write(0, { kind: 'ping' });
  }

  /**
   * Adds a message to this turn's frame, and sets `sent.isSent` when the frame has left. Returns
   * false without adding it if it exceeds the request limit. Throws a `RangeError`, also without
   * adding it, if it cannot be encoded.
   */
  write(id: number, body: ClientBody, sent?: { isSent: boolean }, attempt?: WriteAttempt): boolean {
    const { writer } = this.#cork;
    const before = writer.length;
    const sentBody = body.kind === 'list' ? { ...body, acceptsParts: true } : body;
    const fields = this.#hasNamedRelease ? attempt : { ...attempt, release: RELEASE_NUMBER };
    writeClientMessage(writer, id, sentBody, fields);
    if (writer.length - before > WIRE_LIMITS.requestBytesMax) {
      writer.rewind(before);
      return false;
    }
    if (writer.length - before > LARGE_REQUEST_BYTES) this.#largeId = id;
    this.#hasNamedRelease = true;
    if (sent !== undefined) this.#inFrame.push(sent);
    this.#cork.touch();
    return true;
  }

  /** Undefined if the replica cannot give turns. */
  takeTurn(id: number, keys: TurnKeys): MemberTurn | undefined {
    if (this.#hello?.hasTurns !== true) return undefined;
    const granting = this.#askForTurn(id, { kind: 'takeTurn', ...keys, givesWay: true });
    if (granting === undefined) return undefined;
    const claim = async (request: ClaimRequest): Promise<TurnGrant> => {
      if (!this.#turns.has(id)) return NOT_GRANTED;
      return this.#askForTurn(id, { kind: 'claim', ...request }) ?? NOT_GRANTED;
    };
    const end = (): void => {
      this.#turns.get(id)?.(NOT_GRANTED);
      if (this.#turns.delete(id) && this.isReady) this.write(id, { kind: 'endTurn' });
    };
    const isGranted = granting.then((grant) => grant.isGranted);
    return { id, isGranted, claim, end };
  }

  /** Schedules a flush, so that the owner's `beforeFlush` runs in this turn. */
  touch(): void {
    this.#cork.touch();
  }

  /** Closes the link, and calls the owner's `onGone`. */
  close(reason: string): void {
    if (this.#state === 'gone') return;
    this.#link.close(1000, reason);
    this.#end(reason);
  }

  onFrame(frame: Uint8Array): void {
    if (this.#state === 'gone') return;
    this.#frames += 1;
    this.#bytesAtFrame = this.#link.receivedBytes ?? 0;
    let messages: (ServerMessage | undefined)[];
    try {
      messages = readServerFrame(frame).map((message) => this.#listParts.join(message));
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.close(`malformed frame: ${error.message}`);
      return;
    }
    for (const message of messages) if (message !== undefined) this.#receive(message);
  }

  onStale(): void {
    if (this.#state === 'ready') this.#onGoodbye();
    else this.close('the certificates were replaced');
  }

  onClose(reason: CloseReason): void {
    this.#isForeign ||= reason.isUntrusted === true;
    this.#end(describeClose(reason));
  }

  #receive(message: ServerMessage): void {
    // The owner may close the connection while handling any message.
    if (this.#state === 'gone') return;
    const { body } = message;
    if (message.id === this.#largeId) this.#largeId = undefined;
    if (body.kind === 'hello') this.#greet(body);
    else if (this.#state !== 'ready') this.close('the replica sent no handshake');
    else if (body.kind === 'health') {
      this.#noteHealth(body);
      // In an outage, the waiting calls would time out one after another.
      if (!body.hasLeader) this.#giveUpTurns();
      this.#owner.onHealth(this);
    } else if (body.kind === 'goodbye') this.#onGoodbye();
    else if (body.kind === 'turn') this.#turns.get(message.id)?.(body);
    else this.#owner.onMessage(this, message);
  }

  #askForTurn(id: number, body: ClientBody): Promise<TurnGrant> | undefined {
    if (!this.isReady || !this.#hasLeader || this.#hasSaidGoodbye) return undefined;
    if (!this.write(id, body)) return undefined;
    return new Promise((resolve) => this.#turns.set(id, resolve));
  }

  #onGoodbye(): void {
    this.#hasSaidGoodbye = true;
    // The link gets no more pings, so a replica that froze now would go unnoticed.
    this.#giveUpTurns();
    this.#owner.onGoodbye(this);
  }

  #giveUpTurns(): void {
    for (const resolve of this.#turns.values()) resolve(NOT_GRANTED);
  }

  #greet(hello: Hello): void {
    if (this.#state !== 'dialling') {
      this.close('the replica sent a second handshake');
      return;
    }
    if (hello.protocolVersion !== PROTOCOL_VERSION) {
      this.close(`the replica uses unsupported protocol version ${hello.protocolVersion}`);
      return;
    }
    this.#hello = hello;
    const objection = whyForeign(hello, this.#owner.expectedClusterId);
    if (objection !== undefined) {
      this.#isForeign = this.whyEmpty === undefined;
      this.close(objection);
      return;
    }
    const reason = whyReplicaIsIncompatible(hello.release);
    if (reason !== undefined) {
      this.#isIncompatible = true;
      this.close(reason);
      return;
    }
    this.#noteHealth(hello);
    this.#state = 'ready';
    this.#owner.onReady(this);
  }

  #noteHealth({ hasLeader, leaderView }: { hasLeader: boolean; leaderView?: LeaderView }): void {
    this.#hasLeader = hasLeader;
    this.#leaderView = leaderView;
  }

  #afterFlush(isSent: boolean): void {
    const inFrame = this.#inFrame;
    this.#inFrame = [];
    // If the link rejected the frame, none of it was sent, and onClose follows.
    if (isSent) for (const each of inFrame) each.isSent = true;
  }

  #end(reason: string): void {
    if (this.#state === 'gone') return;
    this.#state = 'gone';
    this.#giveUpTurns();
    this.#owner.onGone(this, reason);
  }
}
