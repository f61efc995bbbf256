/** How a dialler verifies the certificate of the member that it has reached. */
import { X509Certificate } from 'node:crypto';
import type { ConnectionOptions } from 'node:tls';
import { chainOf, checkServerName, verifiedAs } from '../../tls';
import { checkAlternativeNames } from '../certificates/alternative-names';
import type { ServerTls } from './https-server';

interface Expected extends Pick<ServerTls, 'rules'> {
  readonly peerName?: string | undefined;
}

/** The options of `tls.connect` for that check. */
export function serverCheckOf({ peerName, rules }: Expected): ConnectionOptions {
  const check: typeof checkServerName = (host, shown) => {
    const reason = rules?.checkCertificate?.(
      new X509Certificate(shown.raw),
      chainOf(shown)
        .slice(1)
        .map((der) => new X509Certificate(der)),
    );
    if (reason !== undefined) return new Error(reason);
    return (rules?.ignoresCommonName ? checkAlternativeNames : checkServerName)(host, shown);
  };
  return {
    rejectUnauthorized: rules?.isServerUnverified !== true,
    ...(peerName === undefined ? { checkServerIdentity: check } : verifiedAs(peerName, check)),
  };
}
