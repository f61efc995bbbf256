/** The inputs and the result of issuing a certificate. */

/** A certificate and its private key, both PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

/** The name and validity period of a CA certificate. */
export interface AuthorityRequest {
  readonly commonName: string;
  readonly validDays: number;
  readonly nowMs: number;
}

/** The subject, names, usages and validity period of a leaf certificate. */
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
