/** The structures of certificates. The build replaces this file with a bundle. */
export { AsnConvert, BitString, OctetString } from '@peculiar/asn1-schema';
export * as x509 from '@peculiar/asn1-x509';

/** Loads the library for signing requests, which builds on the same packages. */
export function loadX509Library(): typeof import('@peculiar/x509') {
  /* eslint-disable @typescript-eslint/no-require-imports -- Few servers need it. */
  // The library needs the metadata polyfill before it.
  require('reflect-metadata');
  return require('@peculiar/x509') as typeof import('@peculiar/x509');
}
