/** The inputs and the result of issuing a certificate. */

/** A certificate and its private key, both PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

/** What an authority is called and how long it lasts. */
export interface AuthorityRequest {
  readonly commonName: string;
  readonly validDays: number;
  readonly nowMs: number;
}

/** What a leaf certificate says. */
export interface CertificateRequest {
  readonly commonName: string;
  /** Kubernetes reads these as groups. */
  readonly organizations: readonly string[];
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly usages: readonly ('server' | 'client')[];
  readonly validDays: number;
  readonly nowMs: number;
}
