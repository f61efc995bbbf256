/** Password hashing and token signing, injected because they use randomness and take time. */

/** Hashes passwords, and signs texts. */
export interface Credentials {
  /** By bcrypt, in its usual form (`$2b$10$…`), and never on the caller's thread. */
  hashPassword(password: string): Promise<string>;
  /** Whether the password matches `hash`. Takes about 60 ms, also on another thread. */
  isPassword(password: string, hash: string): Promise<boolean>;
  /** A cryptographically random secret of 64 hex digits. */
  makeSecret(): string;
  /** Signs a text with the secret (a MAC). */
  sign(text: string, secret: string): string;
  isSigned(text: string, secret: string, signature: string): boolean;
  /** A new key pair. */
  makeSigner(): Signer;
  /** False also for a malformed key or signature. */
  isSignedBy(text: string, publicKey: string, signature: string): boolean;
}

/** Holds a private key, and never reveals it. The public key and signatures are in base64url. */
export interface Signer {
  readonly publicKey: string;
  sign(text: string): string;
}

/** Signs and verifies JSON Web Tokens with one algorithm and key. */
export interface JwtKey {
  /** Undefined if only the public key is known. */
  readonly sign: ((claims: Record<string, unknown>) => Promise<string>) | undefined;
  /**
   * The claims; undefined if the token is malformed, signed otherwise, or not yet valid at `nowMs`.
   * The caller checks `exp`.
   */
  verify(token: string, nowMs: number): Promise<Record<string, unknown> | undefined>;
}
