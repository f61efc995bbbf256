/** Rejects what a connection must not send, regardless of its user. */
import type { Link } from '../../../base/ports/network';
import { storeError } from '../../errors';
import type { ClientBody, ClientMessage, ServerBody } from '../messages';
import { whyClientIsIncompatible } from '../releases';
import { toWireFailure } from '../wire-failure';
import { isPeerCall } from './link-origin';
import type { ServerContext } from './server-context';

/** Judges the messages of one connection by its port, and by its client's release. */
export class MessageScreen {
  readonly #link: Link;
  readonly #context: ServerContext;
  #isReleaseChecked = false;
  #incompatibility: string | undefined;

  constructor(link: Link, context: ServerContext) {
    this.#link = link;
    this.#context = context;
  }

  /** The response to a message that must not be served. */
  rejectionOf(message: ClientMessage): ServerBody | undefined {
    const { body } = message;
    if (!this.#isReleaseChecked && body.kind !== 'logIn') this.#checkRelease(message);
    if (this.#incompatibility !== undefined) return rejection(body, this.#incompatibility);
    if (this.#context.origin.mayBeClient || isPeerCall(body)) return undefined;
    return rejection(body, 'This is a peer port: connect to a client port');
  }

  #checkRelease({ release }: ClientMessage): void {
    this.#isReleaseChecked = true;
    const reason = whyClientIsIncompatible(release);
    if (reason === undefined) return;
    this.#incompatibility = reason;
    this.#context.onIncompatible(this.#link, reason);
  }
}

/** The link stays open, because a client reports a failure at once, but retries after a close. */
function rejection({ kind }: ClientBody, reason: string): ServerBody {
  // A turn has no failure. The client goes on without one, and its next request gets the reason.
  if (kind === 'takeTurn' || kind === 'claim') return { kind: 'turn', isGranted: false };
  const failure = toWireFailure(storeError('STORE_INVALID', reason));
  return { kind: kind === 'watch' ? 'watchEnded' : 'failure', failure };
}
