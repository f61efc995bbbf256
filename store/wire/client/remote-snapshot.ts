/**
 * Downloads a replica's state, for backups and for a member that rebuilds its own. It uses a
 * dedicated connection and does not fail over, because another replica's snapshot would be at a
 * different revision.
 */
import type { Cancel, Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import { storeError, type StoreError } from '../../errors';
import type { Revision } from '../../kv';
import { ClientConnection } from './client-connection';
import { timeOut } from './running-time';
import type { ClientBody, ServerBody } from '../messages';
import type { SnapshotReading } from '../server/served-snapshot';
import { fromWireFailure } from '../wire-failure';

/** The source and settings of a snapshot download. */
export interface RemoteSnapshotOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly address: string;
  /** See `SnapshotSource`. */
  readonly serializable: boolean;
  readonly withSessions?: boolean;
  /** Fails unless the replica says that it leads. */
  readonly requiresLeader?: boolean;
  /** The timeout for the connection, and for each piece. */
  readonly silenceMs: number;
}

/** A replica first reads what its sweeps have yet to remove (S9). Pings detect one that is dead. */
const HEADER_TIMEOUT_MS = 5 * 60_000;

/** Starts a download. Fails with the replica's error, or with `STORE_UNREACHABLE`. */
export async function openRemoteSnapshot(options: RemoteSnapshotOptions): Promise<SnapshotReading> {
  const questions = new Questions(options);
  const { serializable, withSessions = false } = options;
  const request = { kind: 'openSnapshot', serializable, withSessions } as const;
  const { revision, bytes } = await questions.ask(request);
  return new RemoteSnapshot(questions, revision, bytes);
}

class RemoteSnapshot implements SnapshotReading {
  readonly revision: Revision;
  readonly header: Uint8Array;
  estimatedBytes = 0;
  readonly #questions: Questions;

  constructor(questions: Questions, revision: Revision, header: Uint8Array) {
    this.#questions = questions;
    this.revision = revision;
    this.header = header;
  }

  async next(): Promise<Uint8Array | undefined> {
    const { bytes, estimatedBytes = 0 } = await this.#questions.ask({ kind: 'readSnapshot' });
    this.estimatedBytes = estimatedBytes;
    return bytes.length === 0 ? undefined : bytes;
  }

  close(): void {
    this.#questions.close('snapshot download closed');
  }
}

type SnapshotPart = Extract<ServerBody, { readonly kind: 'snapshot' }>;

interface Question {
  readonly id: number;
  readonly body: ClientBody;
  readonly resolve: (part: SnapshotPart) => void;
  readonly reject: (error: StoreError) => void;
}

/** Sequential requests on one connection. A failure closes the connection. */
class Questions {
  readonly #options: RemoteSnapshotOptions;
  readonly #connection: ClientConnection;
  #question: Question | undefined;
  #lastId = 0;
  #end: StoreError | undefined;
  #cancel: Cancel = () => undefined;

  constructor(options: RemoteSnapshotOptions) {
    this.#options = options;
    const { network, address } = options;
    this.#connection = new ClientConnection(network, address, {
      onReady: ({ memberId, leaderView }) => {
        const isLeader = leaderView?.leaderId === memberId;
        if (isLeader || options.requiresLeader !== true) this.#send();
        else this.close('not the leader');
      },
      onMessage: (_from, { id, body }) => this.#answer(id, body),
      onHealth: () => undefined,
      onGoodbye: () => undefined,
      beforeFlush: () => undefined,
      onGone: (_gone, reason) => this.#fail(unreachable(address, reason)),
    });
  }

  ask(body: ClientBody): Promise<SnapshotPart> {
    return new Promise((resolve, reject) => {
      if (this.#end !== undefined) {
        reject(this.#end);
        return;
      }
      this.#lastId += 1;
      this.#question = { id: this.#lastId, body, resolve, reject };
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
    if (question.body.kind === 'openSnapshot') this.#closeAfter(HEADER_TIMEOUT_MS);
    this.#connection.write(question.id, question.body);
  }

  #closeAfter(ms: number): void {
    this.#cancel();
    this.#cancel = timeOut(this.#options.clock, ms, () =>
      this.close(`no response within ${ms} ms`),
    );
  }

  #answer(id: number, body: ServerBody): void {
    const question = this.#question;
    if (question?.id !== id) return;
    if (body.kind === 'failure') {
      this.#fail(fromWireFailure(body.failure));
      this.close('request rejected');
    } else if (body.kind === 'snapshot') {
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

function unreachable(address: string, reason: string): StoreError {
  return storeError('STORE_UNREACHABLE', `Snapshot download from ${address} failed: ${reason}`);
}
