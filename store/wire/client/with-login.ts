/**
 * Makes every native connection of a network say who it is. No other code sends a login, so this
 * file alone decides where a password goes (S51).
 */
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Link, LinkHandler, Network } from '../../../base/ports/network';
import { MessageBuffer } from '../../../base/protobuf';
import { writeClientMessage } from '../codec/client-codec';
import type { Login } from '../messages';
import { helloIn, whyForeign } from './foreign-replica';

/** What the links of one network share. */
interface SharedLogin {
  readonly login: Login;
  /** The only cluster that the links may lead to, once that is known. */
  clusterId: string | undefined;
}

/**
 * Logs in on each dialled link. A password goes to one cluster: `clusterId`, or else the first
 * whose hello a connection accepts. A link to any other looks to its owner like a failed dial.
 *
 * The login leaves with the owner's first frame, so a replica of another cluster never gets it.
 * Nor does a store that checks no passwords, or a member without data.
 */
export function withLogin(network: Network, given: Partial<Login>, clusterId?: string): Network {
  const shared = { login: { user: '', password: '', isMember: false, ...given }, clusterId };
  return {
    listen: (address, accept) => network.listen(address, accept),
    dial: (address, protocol, handler) =>
      protocol === 'kv'
        ? new LoginLink(network, address, handler, shared)
        : network.dial(address, protocol, handler),
  };
}

/** A dialled link whose first frame is the login. */
class LoginLink implements Link {
  readonly afterInput?: (run: () => void) => void;
  readonly #link: Link;
  readonly #handler: LinkHandler;
  readonly #shared: SharedLogin;
  #state: 'dialling' | 'greeted' | 'ended' = 'dialling';
  #isLoginDue = false;
  #isClosedByOwner = false;

  constructor(network: Network, address: string, handler: LinkHandler, shared: SharedLogin) {
    this.#handler = handler;
    this.#shared = shared;
    this.#link = network.dial(address, 'kv', {
      onOpen: () => handler.onOpen?.(),
      onFrame: (frame) => {
        if (this.#state === 'greeted') handler.onFrame(frame);
        else if (this.#state === 'dialling') this.#greet(frame);
      },
      onClose: (reason) => {
        if (this.#state !== 'ended') handler.onClose(reason);
      },
      onDrain: () => handler.onDrain?.(),
      onStale: () => handler.onStale?.(),
    });
    if (this.#link.afterInput) this.afterInput = this.#link.afterInput.bind(this.#link);
  }

  get peerNames(): readonly string[] {
    return this.#link.peerNames;
  }

  get remoteAddress(): string {
    return this.#link.remoteAddress;
  }

  get bufferedBytes(): number {
    return this.#link.bufferedBytes;
  }

  get receivedBytes(): number | undefined {
    return this.#link.receivedBytes;
  }

  send(frame: Uint8Array): boolean {
    if (this.#isLoginDue) {
      this.#isLoginDue = false;
      const buffer = new MessageBuffer();
      writeClientMessage(buffer, 0, { kind: 'logIn', ...this.#shared.login });
      this.#link.send(buffer.take());
    }
    return this.#link.send(frame);
  }

  pause(): void {
    this.#link.pause();
  }

  resume(): void {
    this.#link.resume();
  }

  close(code: number, message: string): void {
    this.#isClosedByOwner = true;
    this.#link.close(code, message);
  }

  #greet(frame: Uint8Array): void {
    const shared = this.#shared;
    const hello = helloIn(frame);
    // An empty member only guesses its cluster's ID, and has no users to check a password against.
    const store = hello?.memberId === NO_ID ? undefined : hello;
    const objection = store && whyForeign(store, shared.clusterId);
    if (objection !== undefined) {
      this.#state = 'ended';
      this.#link.close(1000, '');
      this.#handler.onClose({ code: 1006, message: objection, isUntrusted: true });
      return;
    }
    this.#state = 'greeted';
    this.#isLoginDue = store?.takesLogin === true;
    this.#handler.onFrame(frame);
    if (shared.login.password !== '' && !this.#isClosedByOwner)
      shared.clusterId ??= store?.clusterId;
  }
}
