/** Checks a dialled host as Go does: against a certificate's alternative names only. */
import { isIP } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { checkServerName } from '../../tls';

/** Like Node's `checkServerIdentity`, which also accepts a host in the common name. */
export function checkAlternativeNames(host: string, shown: PeerCertificate): Error | undefined {
  // A certificate may have no subject, although its type has one.
  const subject = { ...shown.subject };
  const error = checkServerName(host, { ...shown, subject: { ...subject, CN: '' } });
  if (error === undefined) return undefined;
  const isInCommonName = subject.CN === host || checkServerIdentity(host, shown) === undefined;
  if (!isInCommonName) return error;
  return new Error(
    `the certificate has ${host} only as its common name, which does not count: reissue it ` +
      `with the subject alternative name ${isIP(host) === 0 ? 'DNS' : 'IP'}:${host}`,
  );
}
