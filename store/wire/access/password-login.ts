/**
 * The user and password of a native connection. The password is checked when it is first needed,
 * and again whenever the user's hash changes. So there is no token to expire, and a connection
 * follows the store when authentication is enabled, the user is added, or the password is changed.
 */
import { passwordForms, type AuthTable } from '../../auth';
import type { Identified } from './identity';
import type { Passwords } from './passwords';

/** One connection's login. */
export class PasswordLogin {
  readonly #user: string;
  readonly #password: string;
  readonly #passwords: Passwords;
  /** The last hash that the password was checked against. */
  #checked = { hash: '', isRight: false };
  #checking: Promise<void> | undefined;

  constructor(login: { readonly user: string; readonly password: string }, passwords: Passwords) {
    this.#user = login.user;
    this.#password = login.password;
    this.#passwords = passwords;
  }

  identify(auth: AuthTable): Identified {
    const { hash, isRight } = this.#checked;
    if (!isRight || hash !== this.#hashIn(auth)) return 'authFailed';
    return { user: this.#user, authRevision: auth.revision };
  }

  /** Resolves once the password has been checked against the current hash. */
  async verify(auth: () => AuthTable): Promise<void> {
    while (this.#hashIn(auth()) !== this.#checked.hash) {
      this.#checking ??= this.#check(this.#hashIn(auth())).finally(() => {
        this.#checking = undefined;
      });
      await this.#checking;
    }
  }

  async #check(hash: string): Promise<void> {
    let isRight = false;
    for (const password of hash === '' ? [] : passwordForms(this.#user, this.#password)) {
      isRight ||= await this.#passwords.isRight(password, hash);
    }
    this.#checked = { hash, isRight };
  }

  #hashIn({ users }: AuthTable): string {
    return users.get(this.#user)?.passwordHash ?? '';
  }
}
