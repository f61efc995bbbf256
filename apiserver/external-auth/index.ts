/** Authentication and authorization by identity providers and webhooks (layer 6). */
export {
  jwtIssuerOf,
  parseAuthenticationConfig,
  type AuthenticationConfig,
  type JwtIssuer,
} from './authentication-config';
export { ExternalAuthenticator } from './external-authenticator';
export { IssuerKeys, SIGNING_ALGORITHMS } from './issuer-keys';
export type { ReviewWebhookOptions } from './review-webhook';
export { TokenWebhook } from './token-webhook';
export { webhookAuthorizer } from './webhook-authorizer';
