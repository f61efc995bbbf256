/** The names in the certificate at the other end of a connection. */
import type { Socket } from 'node:net';
import { TLSSocket, type PeerCertificate } from 'node:tls';

/** What a verified certificate says of its holder. */
export interface CertifiedNames {
  /** The last one, as in Go. */
  readonly commonName: string | undefined;
  readonly dnsNames: readonly string[];
  /** In upper-case hex digits. */
  readonly serialNumber?: string | undefined;
}

/** Has no names without TLS, without a verified certificate, or once the socket is destroyed. */
export function certifiedNamesOf(socket: Socket): CertifiedNames {
  const isVerified = socket instanceof TLSSocket && socket.authorized;
  const shown = (
    isVerified ? socket.getPeerCertificate() : null
  ) as Partial<PeerCertificate> | null;
  // Anything unusual is quoted by Node (`DNS:"…"`) and is no name of ours.
  const matches = (shown?.subjectaltname ?? '').matchAll(/(?:^|, )DNS:([a-z0-9.-]+)(?=,|$)/gi);
  return {
    commonName: [shown?.subject?.CN].flat().at(-1),
    serialNumber: shown?.serialNumber,
    dnsNames: [...matches].map((match) => match[1] as string),
  };
}
