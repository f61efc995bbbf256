/** Issues certificates to a user's specification. The real one is `node/certificate-issuer.ts`. */

/** A certificate and its private key, both PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

/** The key to generate. */
export interface KeySpec {
  readonly algorithm: 'RSA' | 'ECDSA' | 'Ed25519';
  /** In bits; Ed25519 ignores it. */
  readonly size: number;
  /** Whether the key is encoded as PKCS #8. Otherwise in the algorithm's own format, if any. */
  readonly isPkcs8: boolean;
}

/** What a certificate says. */
export interface CertificateSpec {
  /** The attributes of the name, in order, each with the OID of its type. */
  readonly subject: readonly { readonly type: string; readonly text: string }[];
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
  readonly emailAddresses: readonly string[];
  /** The OIDs of extended key usages. Without any, the certificate serves every purpose. */
  readonly purposes: readonly string[];
  readonly isCa: boolean;
  readonly key: KeySpec;
  readonly validDays: number;
  readonly nowMs: number;
}

/** When a certificate is valid. */
export type Validity = Readonly<Record<'notBeforeMs' | 'notAfterMs', number>>;

/** PEM certificates, each issued by the next. */
export interface Chain {
  /** All that are not self-signed. */
  readonly intermediates: readonly string[];
  readonly top: string;
}

/** Generates keys and signs certificates. */
export interface CertificateIssuer {
  /** Certifies `key`, or else a new one. The certificate is self-signed unless there is a CA. */
  issue(spec: CertificateSpec, ca: KeyPair | undefined, key?: string): Promise<KeyPair>;
  /** Undefined unless both parts can be read and belong together. */
  inspect(pair: KeyPair): (Validity & { readonly isCa: boolean }) | undefined;
  /** Orders certificates upwards from the first. Undefined unless they form a single chain. */
  chain(certificates: readonly string[]): Chain | undefined;
  /** Whether a private key has this algorithm and size. Undefined if it cannot be read. */
  fits(key: string, spec: KeySpec): boolean | undefined;
}
