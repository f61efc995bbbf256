/** Sequential requests to one member, on a connection of their own and without failover. */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import { storeError, type StoreError } from '../../errors';
import type { ClientBody, ServerBody } from '../messages';
import { fromWireFailure } from '../wire-failure';
import { ClientConnection } from './client-connection';
import { timeOut } from './running-time';

interface QuestionsOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly address: string;
  /** For an advertised address, which may lead elsewhere: only this cluster is asked. */
  readonly expectedClusterId?: string | undefined;
  /** The timeout for the connection, and by default for a response of which nothing arrives. */
  readonly silenceMs: number;
  /** Begins the message of `STORE_UNREACHABLE`. */
  readonly subject: string;
  /** Why the member must not be asked, judging by its hello. */
  readonly objection?: (connection: ClientConnection) => string | undefined;
}

interface Question {
  readonly id: number;
  readonly body: ClientBody;
  readonly kind: ServerBody['kind'];
  readonly timeoutMs: number | undefined;
  readonly resolve: (response: ServerBody) => void;
  readonly reject: (error: StoreError) => void;
}

/** A failure closes the connection. */
export class Questions {
  readonly #options: QuestionsOptions;
  readonly #connection: ClientConnection;
  #question: Question | undefined;
  #lastId = 0;
  #end: StoreError | undefined;
  #cancel: Cancel = () => undefined;

  constructor(options: QuestionsOptions) {
    this.#options = options;
    const { network, address, subject } = options;
    this.#connection = new ClientConnection(network, address, {
      expectedClusterId: options.expectedClusterId,
      onReady: (connection) => {
        const objection = options.objection?.(connection);
        if (objection === undefined) this.#send();
        else this.close(objection);
      },
      onMessage: (_from, { id, body }) => this.#answer(id, body),
      onHealth: () => undefined,
      onGoodbye: () => undefined,
      beforeFlush: () => undefined,
      onGone: (_gone, reason) =>
        this.#fail(storeError('STORE_UNREACHABLE', `${subject} from ${address} failed: ${reason}`)),
    });
  }

  /** Empty until the member has sent its hello. */
  get memberId(): string {
    return this.#connection.memberId;
  }

  /** Resolves with the response, which must be of `kind`. */
  ask<Kind extends ServerBody['kind']>(
    body: ClientBody,
    kind: Kind,
    timeoutMs?: number,
  ): Promise<Extract<ServerBody, { readonly kind: Kind }>>;
  ask(body: ClientBody, kind: ServerBody['kind'], timeoutMs?: number): Promise<ServerBody> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) {
        reject(this.#end);
        return;
      }
      this.#lastId += 1;
      this.#question = { id: this.#lastId, body, kind, timeoutMs, resolve, reject };
      this.#closeAfter(this.#options.silenceMs);
      if (this.#connection.isReady) this.#send();
    });
  }

  close(reason: string): void {
    this.#connection.close(reason);
  }

  #send(): void {
    const question = this.#question;
    if (question === undefined) return;
    if (question.timeoutMs !== undefined) this.#closeAfter(question.timeoutMs);
    this.#connection.write(question.id, question.body);
  }

  #closeAfter(ms: number): void {
    this.#cancel();
    const { progress } = this.#connection;
    this.#cancel = timeOut(this.#options.clock, ms, () => {
      const isArriving = this.#connection.isInFrame && this.#connection.progress !== progress;
      if (isArriving && this.#connection.isReady) this.#closeAfter(ms);
      else this.close(`no response within ${ms} ms`);
    });
  }

  #answer(id: number, body: ServerBody): void {
    const question = this.#question;
    if (question?.id !== id) return;
    if (body.kind === 'failure') {
      this.#fail(fromWireFailure(body.failure));
      this.close('request rejected');
    } else if (body.kind === question.kind) {
      this.#cancel();
      this.#question = undefined;
      question.resolve(body);
    } else this.close(`unexpected ${body.kind} response`);
  }

  #fail(error: StoreError): void {
    this.#cancel();
    this.#end ??= error;
    const question = this.#question;
    this.#question = undefined;
    question?.reject(this.#end);
  }
}
