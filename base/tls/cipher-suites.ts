/** Translates Go's names of cipher suites into OpenSSL's. */

const TLS13 = /^TLS_(AES_128_GCM_SHA256|AES_256_GCM_SHA384|CHACHA20_POLY1305_SHA256)$/;
const OBSOLETE = /^TLS_(RSA|ECDHE_RSA|ECDHE_ECDSA)_WITH_(RC4_128|3DES_EDE_CBC)_SHA$/;
const CHACHA = /^TLS_ECDHE_(RSA|ECDSA)_WITH_CHACHA20_POLY1305(?:_SHA256)?$/;
const AES_MODES = '128_GCM_SHA256|256_GCM_SHA384|128_CBC_SHA|256_CBC_SHA|128_CBC_SHA256';
const AES = new RegExp(`^TLS_(?:RSA_|(ECDHE_RSA_|ECDHE_ECDSA_))WITH_AES_(${AES_MODES})$`);

/**
 * The TLS 1.2 suite that a name enables, or undefined for an unknown name. The list is empty for
 * RC4 and 3DES, which OpenSSL lacks, and for a suite of TLS 1.3, which Go does not restrict.
 */
export function openSslSuitesOf(name: string): readonly string[] | undefined {
  if (TLS13.test(name) || OBSOLETE.test(name)) return [];
  if (CHACHA.test(name)) return [name.replace(CHACHA, 'ECDHE-$1-CHACHA20-POLY1305')];
  if (!AES.test(name)) return undefined;
  return [name.replace(AES, '$1AES$2').replace('_CBC', '').replaceAll('_', '-')];
}
