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
  /** Otherwise the algorithm's own format, if it has one. */
  readonly isPkcs8: boolean;
}

/** What a certificate says. */
export interface CertificateSpec {
  readonly commonName: string;
  readonly organizations: readonly string[];
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
  readonly emailAddresses: readonly string[];
  /** Without any, the certificate serves every purpose. */
  readonly usages: readonly ('server' | 'client')[];
  readonly isCa: boolean;
  readonly key: KeySpec;
  readonly validDays: number;
  readonly nowMs: number;
}

/** Generates keys and signs certificates. */
export interface CertificateIssuer {
  /** Generates a key and a certificate for it, which is self-signed unless there is a CA. */
  issue(spec: CertificateSpec, ca: KeyPair | undefined): Promise<KeyPair>;
  /** Undefined unless both parts can be read and belong together. */
  inspect(pair: KeyPair): { readonly isCa: boolean; readonly notAfterMs: number } | undefined;
}
