/**
 * Passwords of users. A hash takes a processor for some 60 ms, on one of the threads that read for
 * LevelDB: so one is worked out at a time, and only so many may wait.
 */
import type { Credentials } from '../../base/ports/credentials';
import { refusal } from './refusals';

const WAITING_MAX = 64;
/** Bcrypt's form, with a cost that a login can wait for: 15 takes two seconds. */
const HASH = /^\$2[abxy]\$(0[4-9]|1[0-5])\$[./A-Za-z0-9]{53}$/;

/** Hashes and checks them. */
export class Passwords {
  readonly #credentials: Credentials;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
  }

  /** What is kept of a password; clients may send that, in base64, in its place. */
  async hash(password: string, hashed: string): Promise<string> {
    if (password !== '' || hashed === '') {
      return this.#inTurn(() => this.#credentials.hashPassword(password));
    }
    const hash = Buffer.from(hashed, 'base64').toString('latin1');
    if (!HASH.test(hash)) throw refusal('badPasswordHash');
    return hash;
  }

  /** Whether it is the password that `hash` was made of. */
  isRight(password: string, hash: string): Promise<boolean> {
    return this.#inTurn(() => this.#credentials.isPassword(password, hash));
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting === WAITING_MAX) throw refusal('tooManyRequests');
    this.#waiting += 1;
    const before = this.#last;
    const result = before.then(work).finally(() => (this.#waiting -= 1));
    this.#last = result.catch(() => undefined);
    return result;
  }
}
