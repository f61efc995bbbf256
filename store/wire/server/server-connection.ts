/**
 * One client's connection on a replica: its requests, its watches, and one frame per turn for all
 * their responses. The order on the link guarantees that a revision's events precede both the
 * response to the write that made it and any progress notification for that revision.
 */
import type { Link, LinkHandler } from '../../../base/ports/network';
import type { MemoryShare } from '../../client-memory';
import { storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import type { RequestTrace } from '../../load/request-trace';
import type { MemberList } from '../../membership';
import type { WriteAttempt } from '../../write-id';
import type { Taps } from '../access/tap';
import { readClientFrame } from '../codec/client-codec';
import { BACKLOG_BYTES_MAX, WIRE_LIMITS } from '../flow-control';
import { FrameCork } from '../frame-cork';
import { callLease } from '../lease-calls';
import type { ClientMessage, ServerBody } from '../messages';
import { splitResult } from '../result-parts';
import { writeResponse } from '../codec/server-codec';
import type { RequestStore } from './connection-access';
import { ConnectionWatches } from './connection-watches';
import { HeldResponses, resultDropped } from './held-responses';
import { forScheme } from './link-origin';
import { MessageScreen } from './message-screen';
import { callMembership } from './member-calls';
import { callRead, callRetained } from './read-calls';
import type { RequestBody } from './request-body';
import { ServedSnapshot } from './served-snapshot';
import { ServedTurns } from './served-turns';
import type { ServerContext } from './server-context';
import type { WatchOutlet } from './server-watch';
import { SplitResponses } from './split-responses';
import { WatchOutbox, type WatchEvents } from './watch-outbox';
import { callWrite } from './write-calls';
import { expectStoreError, toWireFailure } from '../wire-failure';

const NO_LOAD = 'This store does not report its load';

/** The server side of one client connection. */
export class ServerConnection implements LinkHandler, WatchOutlet {
  readonly #link: Link;
  readonly #context: ServerContext;
  readonly #cork: FrameCork;
  readonly #watches: ConnectionWatches;
  readonly #snapshot: ServedSnapshot;
  readonly #outbox: WatchOutbox;
  readonly #memory: MemoryShare;
  readonly #held: HeldResponses;
  readonly #split: SplitResponses;
  readonly #turns: ServedTurns;
  readonly #screen: MessageScreen;
  #requests = 0;
  #isFirstMessage = true;
  #isPaused = false;
  /** No events have been written since the last drain. */
  #isTurnOfWatches = false;
  #isClosed = false;

  constructor(link: Link, context: ServerContext) {
    this.#link = link;
    this.#context = context;
    this.#watches = new ConnectionWatches(this, context);
    this.#screen = new MessageScreen(link, context);
    this.#snapshot = new ServedSnapshot(link);
    const close = (): void => {
      link.close(1013, "unread responses have filled the member's buffers");
      this.onClose();
    };
    this.#memory = context.memory.open({ address: link.remoteAddress, close });
    this.#held = new HeldResponses(link, this.#memory);
    this.#split = new SplitResponses(link, this.#memory);
    this.#cork = new FrameCork(link, {
      waitsForInput: true,
      beforeFlush: () => this.#outbox.flush(),
      afterFlush: () => this.#held.countLink(),
    });
    this.#outbox = new WatchOutbox(this.#cork.writer);
    this.#turns = new ServedTurns(context, (id, grant) =>
      this.write(id, { kind: 'turn', ...grant }),
    );
    this.write(0, context.hello());
  }

  /** The number of pending requests. */
  get requests(): number {
    return this.#requests;
  }

  onFrame(frame: Uint8Array): void {
    let messages: ClientMessage[];
    try {
      messages = readClientFrame(frame);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.#context.onMalformed(this.#link, error);
      this.#link.close(1002, 'malformed frame');
      return;
    }
    this.#context.load?.inFrame(true);
    for (const message of messages) this.#receive(message);
    this.#context.load?.inFrame(false);
    this.#steer();
  }

  onClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#watches.close();
    this.#memory.close();
    this.#snapshot.close();
    this.#turns.close();
    this.#split.close();
    this.#held.close();
    this.#context.onGone();
  }

  onDrain(): void {
    this.#held.countLink();
    this.#split.onDrain();
    this.#held.onDrain();
    this.#steer();
    this.#isTurnOfWatches = true;
    if (!this.isCongested()) this.#watches.unblock();
  }

  /** Lets faults reach its requests. Returns whether it has watches, which they cannot reach. */
  tap(taps: Taps): boolean {
    const { commonName, peerNames: dnsNames, program } = this.#link;
    this.#context.tap = taps({
      protocol: 'native',
      user: () => this.#context.access.loginName,
      certificate: { commonName, dnsNames },
      program,
      isGone: () => this.#isClosed,
    });
    return this.#watches.size > 0;
  }

  /** Sends the current member list. */
  tellMembers(list: MemberList): void {
    const { access } = this.#context;
    if (access.user?.isUser() === false || access.postponement({ kind: 'memberList' })) return;
    this.write(0, this.#members(list));
  }

  /** Tells the client to send new requests elsewhere. */
  sayGoodbye(): void {
    this.write(0, { kind: 'goodbye' });
  }

  /** Sends what was collected, and ends the connection. */
  close(): void {
    this.#cork.flush();
    this.#link.close(1001, 'replica is shutting down');
  }

  /** One part passes for each drain, or large responses that keep the link full would starve it. */
  isCongested(): boolean {
    const { linkBufferedBytesMax } = WIRE_LIMITS;
    return this.#holdsMoreThan(
      this.#isTurnOfWatches ? linkBufferedBytesMax : BACKLOG_BYTES_MAX.events,
    );
  }

  write(id: number, body: ServerBody, trace?: RequestTrace): void {
    if (this.#isClosed) return;
    this.#outbox.flush();
    const { writer } = this.#cork;
    const before = writer.length;
    const failure = writeResponse(writer, id, body);
    if (failure !== undefined) trace?.end(failure.code);
    else if (trace !== undefined) trace.bytesOut += writer.length - before;
    this.#cork.touch();
  }

  writeEvents(watchId: number, part: WatchEvents): void {
    this.#isTurnOfWatches = false;
    this.#outbox.addEvents(watchId, part);
    // What is only collected must never congest: a link within a process reports no drain.
    if (this.#outbox.bytes > BACKLOG_BYTES_MAX.events / 2) this.#cork.flush();
    else this.#cork.touch();
  }

  writeProgress(requestId: number, watchId: number, revision: Revision): void {
    this.#outbox.addProgress(requestId, watchId, revision);
    this.#cork.touch();
  }

  forget(watchId: number): void {
    this.#watches.forget(watchId);
  }

  #receive(message: ClientMessage): void {
    const { id, body } = message;
    const isFirst = this.#isFirstMessage;
    this.#isFirstMessage = false;
    const rejection = this.#screen.rejectionOf(message);
    if (rejection !== undefined) {
      this.write(id, rejection);
      return;
    }
    switch (body.kind) {
      case 'logIn':
        // A later one would change the user of requests that were already authorized.
        if (isFirst) this.#context.access.logIn(body);
        else this.#link.close(1002, 'a login must be the first message');
        return;
      case 'ping':
        this.write(id, { kind: 'pong' });
        return;
      case 'watch':
        this.#watches.open(id, body);
        return;
      case 'cancelWatch':
        this.#watches.cancel(id);
        return;
      case 'takeTurn':
        this.#turns.take(id, body);
        return;
      case 'claim':
        this.#turns.claim(id, body);
        return;
      case 'endTurn':
        this.#turns.end(id);
        return;
      case 'credit':
        this.#watches.credit(id, body.bytes);
        return;
      case 'progress': {
        this.#watches.askProgress(id, body.watchIds);
        return;
      }
      default: {
        this.#request(id, body, message);
        return;
      }
    }
  }

  #request(id: number, body: RequestBody, attempt: WriteAttempt): void {
    const { access, load } = this.#context;
    const trace = load?.begin(body);
    const refusal = this.#context.isStopping()
      ? storeError('STORE_STOPPED', 'Request rejected: the member is shutting down')
      : access.postponement(body);
    if (refusal !== undefined) {
      this.#answer(id, body.kind, refusal, trace);
      return;
    }
    this.#requests += 1;
    const call = (): Promise<ServerBody> => this.#call(id, body, access.unmasked(attempt), trace);
    // A bug is rethrown as an unhandled rejection, which must end the process (R95).
    void (this.#watches.startsBefore(body)?.then(call) ?? call()).then(
      (answer) => this.#settle(id, body.kind, access.response(answer), trace),
      (error: unknown) =>
        this.#settle(id, body.kind, access.failure(expectStoreError(error)), trace),
    );
  }

  #settle(id: number, kind: string, answer: ServerBody | StoreError, trace?: RequestTrace): void {
    // Reading the clock is a noticeable part of a get.
    if (kind !== 'get' || this.#isPaused) trace?.enter('respond');
    const finish = (response: ServerBody | StoreError): void => {
      this.#requests -= 1;
      this.#answer(id, kind, response, trace);
      this.#steer();
      if (this.#requests === 0) this.#context.onIdle();
    };
    const split = answer instanceof Error ? undefined : splitResult(answer);
    if (this.#isClosed) finish(answer);
    else if (split === undefined) this.#held.add(answer, finish);
    else this.#split.add(split, { writePart: (part) => this.write(id, part, trace), finish });
  }

  #answer(id: number, kind: string, answer: ServerBody | StoreError, trace?: RequestTrace): void {
    const isFailure = answer instanceof Error;
    this.#context.onAnswer(kind, isFailure ? answer.code : 'ok');
    this.write(id, isFailure ? { kind: 'failure', failure: toWireFailure(answer) } : answer, trace);
    trace?.end(isFailure ? answer.code : 'ok');
  }

  #call(
    id: number,
    body: RequestBody,
    attempt: WriteAttempt,
    trace?: RequestTrace,
  ): Promise<ServerBody> {
    const { store: member, access, load, origin, tap } = this.#context;
    const store = tap?.around(access.storeFor(body)) ?? access.storeFor(body);
    switch (body.kind) {
      case 'get':
      case 'count':
        return callRead(store, member, body, trace);
      case 'list': {
        const parts = this.#held.listParts();
        return callRead(store, member, body, trace, (part) => {
          if (this.#isClosed) throw resultDropped();
          const response = { kind: 'listPart', ...part } as const;
          parts.add(response, () => {
            this.write(id, response, trace);
            this.#cork.flush();
          });
        }).finally(parts.end);
      }
      case 'load':
        return load?.report(origin) ?? Promise.reject(storeError('STORE_INVALID', NO_LOAD));
      case 'sizes':
        return store.sizes(body).then((page) => ({ kind: 'sizes', ...page }));
      case 'reach':
      case 'retainedList':
      case 'retainedEvents':
      case 'leaseGrants':
        return callRetained(store.retained, body);
      case 'currentRevision':
        return store.currentRevision().then((revision) => ({ kind: 'revision', revision }));
      case 'status':
        return store.status().then((status) => ({ kind: 'status', status }));
      case 'transferLeadership':
        return store
          .transferLeadership(body.targetId)
          .then((result) => ({ kind: 'transfer', result }));
      case 'openSnapshot':
        return this.#snapshot.open(access.snapshotsFor(body), body);
      case 'readSnapshot':
        return this.#snapshot.read();
      case 'memberList':
        return this.#listMembers(store, body.ticketFor);
      case 'memberAdd':
      case 'memberPromote':
      case 'memberRemove':
      case 'memberMove':
        return callMembership(store.membership, body, this.#context).then((it) =>
          this.#members(it),
        );
      case 'keepAliveLease':
      case 'leaseTimeToLive':
      case 'leaseList':
        return callLease(store, body);
      default:
        if (this.#turns.mustGiveWay(body, attempt)) return Promise.resolve({ kind: 'gaveWay' });
        return callWrite(store, body, attempt, trace);
    }
  }

  async #listMembers(store: RequestStore, ticketFor: string | undefined): Promise<ServerBody> {
    const ticket =
      ticketFor === undefined ? undefined : await this.#context.access.ticket(ticketFor);
    return this.#members(await store.membership.memberList(), ticket);
  }

  #members(all: MemberList, ticket?: string): ServerBody {
    const { access, origin } = this.#context;
    const list = forScheme(access.shownMembers(all), origin);
    return { kind: 'members', list, ...(ticket !== undefined && { ticket }) };
  }

  #holdsMoreThan(bytes: number): boolean {
    const unsentBytes = this.#link.bufferedBytes + this.#cork.writer.length + this.#outbox.bytes;
    return unsentBytes > bytes || this.#held.isFull;
  }

  /** Applies backpressure: pauses reading while too many requests or bytes are pending. */
  #steer(): void {
    const { requestsPerConnectionMax, linkBufferedBytesMax } = WIRE_LIMITS;
    const isFull =
      this.#requests >= requestsPerConnectionMax || this.#holdsMoreThan(linkBufferedBytesMax);
    if (isFull === this.#isPaused || this.#isClosed) return;
    this.#isPaused = isFull;
    if (isFull) this.#link.pause();
    else this.#link.resume();
  }
}
