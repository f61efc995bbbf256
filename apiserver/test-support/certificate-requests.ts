/** Certificate signing requests generated with OpenSSL, since keelson can only parse them. */

/** From `/O=staff/CN=ann`. */
export const STAFF_REQUEST =
  'MIHZMIGAAgEAMB4xDjAMBgNVBAoMBXN0YWZmMQwwCgYDVQQDDANhbm4wWTATBgcqhkjOPQIBBggqhkjOPQMBBwNC' +
  'AATb/W8xh8SoFdJ4iMdnRFgmXXMyFv9vVTroN2vjORkxlJ5vUsqohGDvxlYswCdUIfefZMpgFSSd/z7LQiHDJIt3' +
  'oAAwCgYIKoZIzj0EAwIDSAAwRQIhAKZ9650aCKN57gHizFXEFakyu31nFzWuySK6m1WFr2eRAiAYmOef0B1FcPfK' +
  '/nBTwqJQyrr10kSpg9kvKhQMI8utHA==';

/** From `/O=system:masters/CN=eve`. */
export const MASTERS_REQUEST =
  'MIHhMIGJAgEAMCcxFzAVBgNVBAoMDnN5c3RlbTptYXN0ZXJzMQwwCgYDVQQDDANldmUwWTATBgcqhkjOPQIBBggq' +
  'hkjOPQMBBwNCAATb/W8xh8SoFdJ4iMdnRFgmXXMyFv9vVTroN2vjORkxlJ5vUsqohGDvxlYswCdUIfefZMpgFSSd' +
  '/z7LQiHDJIt3oAAwCgYIKoZIzj0EAwIDRwAwRAIgKq2ex8mU3cNh8KhITJm75iIkLFyiftBjHpOHLRWmPfICIHaX' +
  'jMZ/02NGonove2WlYUHSMK1ji9ZbmdjUicwBjz5q';

/** Wraps the base64 of a certificate request in PEM, encoded as `spec.request` takes it. */
export function pemRequest(content: string): string {
  const type = 'CERTIFICATE REQUEST';
  return btoa(`-----BEGIN ${type}-----\n${content}\n-----END ${type}-----\n`);
}
