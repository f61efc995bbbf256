/** The HTTPS client of a test's server that has nothing to call. */
import { HttpsError, type HttpsClient } from '../../base/ports/https-client';

/** Fails every request, whatever address a test has stored. */
export const NO_NETWORK: HttpsClient = {
  request: () => Promise.reject(new HttpsError('transport', 'this test has no network')),
  close: () => undefined,
};
