/**
 * Password hashing. A hash takes about 60 ms of CPU on the thread pool that LevelDB reads with, so
 * hashes run one at a time, from a bounded queue.
 */
import type { Credentials } from '../../../base/ports/credentials';
import { authRefused } from '../../auth';
import { storeError } from '../../errors';

const WAITING_MAX = 64;
/** A bcrypt hash with a cost that a login can afford: 15 takes two seconds. */
const HASH = /^\$2[abxy]\$(0[4-9]|1[0-5])\$[./A-Za-z0-9]{53}$/;

/** Hashes and verifies passwords, one at a time. */
export class Passwords {
  readonly #credentials: Credentials;
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  /** The checks in the queue, by hash and password. */
  readonly #checks = new Map<string, Promise<boolean>>();

  constructor(credentials: Credentials) {
    this.#credentials = credentials;
  }

  /** The hash to store. A client may send one, in base64, instead of the password. */
  async hash(password: string, hashed: string): Promise<string> {
    if (password !== '' || hashed === '') {
      return this.#inTurn(() => this.#credentials.hashPassword(password));
    }
    const hash = Buffer.from(hashed, 'base64').toString('latin1');
    if (!HASH.test(hash)) throw authRefused('badPasswordHash', 'hashedPassword');
    return hash;
  }

  /**
   * Whether the password matches `hash`. Equal checks share one turn, or the clients of one user
   * would overflow the queue when they fail over together.
   */
  isRight(password: string, hash: string): Promise<boolean> {
    const key = `${hash} ${password}`;
    return this.#checks.getOrInsertComputed(key, () =>
      this.#inTurn(() => this.#credentials.isPassword(password, hash)).finally(() => {
        this.#checks.delete(key);
      }),
    );
  }

  async #inTurn<T>(work: () => Promise<T>): Promise<T> {
    if (this.#waiting === WAITING_MAX) {
      throw storeError(
        'STORE_OVERLOADED',
        'Too many requests: passwords are waiting to be checked',
      );
    }
    this.#waiting += 1;
    const before = this.#last;
    const result = before.then(work).finally(() => (this.#waiting -= 1));
    this.#last = result.catch(() => undefined);
    return result;
  }
}
