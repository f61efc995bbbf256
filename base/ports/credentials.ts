/** How passwords and tokens are proven: an injected thing, as it takes chance and time. */

/** Hashes passwords, and signs texts. */
export interface Credentials {
  /** By bcrypt, in its usual form (`$2b$10$…`), and never on the caller's thread. */
  hashPassword(password: string): Promise<string>;
  /** Whether `hash` was made of that password; some 60 ms of another thread, too. */
  isPassword(password: string, hash: string): Promise<boolean>;
  /** 64 hex digits that nobody can guess. */
  makeSecret(): string;
  /** What only those who know the secret can make of a text. */
  sign(text: string, secret: string): string;
  isSigned(text: string, secret: string, signature: string): boolean;
}
