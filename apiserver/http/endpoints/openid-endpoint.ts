/**
 * Lets third parties verify service account tokens (K63, K68): serves the issuer's discovery
 * document (OpenID Connect Discovery 1.0) and its public keys.
 */
import type { ServiceAccountTokens } from '../../auth';
import { encodeJson } from '../../machinery/json';
import type { JsonObject } from '../../machinery/object';
import { methodNotAllowed } from '../../machinery/status';
import type { NonResourceEndpoint } from '../router';

/** Serves both documents. Keys rarely change, so clients may cache them for an hour. */
export function openidEndpoint(tokens: ServiceAccountTokens): NonResourceEndpoint {
  const configuration = (): JsonObject => ({
    issuer: tokens.issuer,
    jwks_uri: `${tokens.issuer.replace(/\/$/, '')}/openid/v1/jwks`,
    response_types_supported: ['id_token'],
    subject_types_supported: ['public'],
    id_token_signing_alg_values_supported: tokens.algorithms,
  });
  const documents = new Map([
    ['/.well-known/openid-configuration', { type: 'application/json', content: configuration }],
    ['/openid/v1/jwks', { type: 'application/jwk-set+json', content: () => tokens.keySet() }],
  ]);
  return ({ info, request }) => {
    const document = documents.get(info.path);
    if (document === undefined) return Promise.resolve(undefined);
    if (request.method !== 'GET' && request.method !== 'HEAD') throw methodNotAllowed();
    const headers = { 'content-type': document.type, 'cache-control': 'public, max-age=3600' };
    return Promise.resolve({ status: 200, headers, body: encodeJson(document.content()) });
  };
}
