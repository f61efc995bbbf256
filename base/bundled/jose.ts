/** jose is an ES module, which jest cannot require. The build replaces this file with a bundle. */
export {
  CompactSign,
  compactVerify,
  createLocalJWKSet,
  decodeJwt,
  decodeProtectedHeader,
  errors,
  jwtVerify,
  SignJWT,
  type JSONWebKeySet,
} from 'jose';
