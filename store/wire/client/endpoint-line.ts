/**
 * Asks one endpoint again and again, on a connection that stays open. So a slow connection only
 * delays the first response. Each limit doubles when it is reached.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import { RELEASE_NUMBER } from '../../../base/releases';
import type { ClientBody, ServerBody } from '../messages';
import { ClientConnection } from './client-connection';
import { timeOut } from './running-time';

/** How long a question waits for a connection, which then goes on opening. */
const PATIENCE_MS = 2_000;
const OPENING_MS = 8_000;
/** An address may come to lead elsewhere, so connections are replaced: slow ones less often. */
const KEPT = { ms: 5_000, openings: 20 };
/** Keeps the doubling within the range of a timer. */
const LIMIT_MS_MAX = 3_600_000;

/** A response, or why there is none. */
export type LineAnswer = { readonly body: ServerBody } | { readonly reason: string };

/** One question at a time. Its owner must close it. */
export class EndpointLine {
  /** How long its last connection took to open. */
  openingMs = 0;
  readonly #network: Network;
  readonly #clock: Clock;
  readonly #address: string;
  readonly #limits = { opening: OPENING_MS, response: PATIENCE_MS };
  #connection: ClientConnection | undefined;
  #replaceAtMs = Infinity;
  #lastId = 0;
  #pending:
    { readonly question: ClientBody; readonly end: (answer: LineAnswer) => void } | undefined;
  #cancelWait: Cancel | undefined;

  constructor({ network, clock }: { network: Network; clock: Clock }, address: string) {
    this.#network = network;
    this.#clock = clock;
    this.#address = address;
  }

  get isOpening(): boolean {
    return this.#connection?.isReady === false;
  }

  /** The response was made after this call. */
  ask(question: ClientBody): Promise<LineAnswer> {
    if (this.#clock.monotonicMs() >= this.#replaceAtMs) this.close();
    return new Promise((end) => {
      this.#pending = { question, end };
      if (this.#connection?.isReady === true) {
        this.#send(this.#connection);
        return;
      }
      const reason = `no response within ${PATIENCE_MS} ms`;
      this.#cancelWait = timeOut(this.#clock, PATIENCE_MS, () => this.#end({ reason }));
      this.#connection ??= this.#open();
    });
  }

  /** The next question opens another connection. */
  close(): void {
    this.#connection?.close('done');
  }

  #open(): ClientConnection {
    const startMs = this.#clock.monotonicMs();
    const connection = new ClientConnection(this.#network, this.#address, {
      onReady: () => {
        cancelOpening();
        const nowMs = this.#clock.monotonicMs();
        this.openingMs = nowMs - startMs;
        this.#replaceAtMs = nowMs + KEPT.ms + KEPT.openings * this.openingMs;
        this.#send(connection);
      },
      onMessage: (_from, { id, body }) => {
        if (id !== this.#lastId) return;
        this.#end(body.kind === 'failure' ? { reason: body.failure.message } : { body });
        // An empty member of the last release repeats the status that it had at the handshake.
        const isOld = (connection.release ?? 0) < RELEASE_NUMBER;
        if (body.kind === 'failure' || (isOld && connection.whyEmpty !== undefined)) this.close();
      },
      onHealth: () => undefined,
      onGoodbye: () => connection.close('it is stopping, or has a new certificate'),
      beforeFlush: () => undefined,
      onGone: (_from, reason) => {
        cancelOpening();
        this.#connection = undefined;
        this.#replaceAtMs = Infinity;
        this.#end({ reason });
      },
    });
    const cancelOpening = this.#limit('opening', connection);
    return connection;
  }

  #send(connection: ClientConnection): void {
    if (this.#pending === undefined) return;
    this.#cancelWait?.();
    this.#cancelWait = this.#limit('response', connection);
    connection.write(++this.#lastId, this.#pending.question);
  }

  #limit(step: 'opening' | 'response', connection: ClientConnection): Cancel {
    const limitMs = this.#limits[step];
    return timeOut(this.#clock, limitMs, () => {
      this.#limits[step] = Math.min(2 * limitMs, LIMIT_MS_MAX);
      connection.close(`no response within ${limitMs} ms`);
    });
  }

  #end(answer: LineAnswer): void {
    this.#cancelWait?.();
    this.#pending?.end(answer);
    this.#pending = undefined;
  }
}
