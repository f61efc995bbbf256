/**
 * The options for identity providers and for the authentication and authorization webhooks, as a
 * table of `settings.ts`. Their flags are kube-apiserver's. None has a default in the table, so
 * that a server that uses none of them does not load their code.
 */
import type { GivenOptions, Settings } from '../../base/arguments/settings';

const CLAIM = { kind: 'text', placeholder: '<claim>' } as const;
const VERSION = { kind: 'text', placeholder: '<version>' } as const;
const TTL = { kind: 'interval', format: 'cacheTtlMs' } as const;

/** See docs/kubernetes/login.md. */
export const EXTERNAL_AUTH_SETTINGS = {
  oidcIssuerUrl: {
    kind: 'text',
    placeholder: '<url>',
    help: 'accept the ID tokens of this OpenID Connect provider; requires --oidc-client-id',
  },
  oidcClientId: { kind: 'text', placeholder: '<id>', help: 'audience that ID tokens must have' },
  oidcCaFile: { kind: 'file', help: "CA of the provider (PEM; default: the system's)" },
  oidcUsernameClaim: { ...CLAIM, help: 'claim that holds the username (default: sub)' },
  oidcUsernamePrefix: {
    kind: 'text',
    help: 'prefix of usernames, or - for none (default: the issuer URL and #; none for email)',
  },
  oidcGroupsClaim: { ...CLAIM, help: 'claim that holds the groups' },
  oidcGroupsPrefix: { kind: 'text', help: 'prefix of groups' },
  oidcRequiredClaim: {
    kind: 'texts',
    placeholder: '<claim=value>',
    help: 'claim that ID tokens must have; repeatable',
  },
  oidcSigningAlgs: { kind: 'list', help: 'allowed signing algorithms (default: RS256)' },
  authenticationConfig: {
    kind: 'file',
    help: 'AuthenticationConfiguration, for several providers and CEL rules; reloaded on change',
  },
  authenticationTokenWebhookConfigFile: {
    kind: 'file',
    help: 'kubeconfig of a webhook that identifies bearer tokens',
  },
  authenticationTokenWebhookVersion: {
    ...VERSION,
    help: 'version of its TokenReviews: v1 or v1beta1 (default: v1beta1)',
  },
  authenticationTokenWebhookCacheTtl: {
    ...TTL,
    help: 'how long its responses are cached (default: 2m)',
  },
  authorizationWebhookConfigFile: {
    kind: 'file',
    help: 'kubeconfig of the authorizer Webhook in --authorization-mode',
    also: ['kit'],
  },
  authorizationWebhookVersion: {
    ...VERSION,
    help: 'version of its SubjectAccessReviews: v1 or v1beta1 (default: v1beta1)',
    also: ['kit'],
  },
  authorizationWebhookCacheAuthorizedTtl: {
    ...TTL,
    help: 'how long its responses that allow a request are cached (default: 5m)',
    also: ['kit'],
  },
  authorizationWebhookCacheUnauthorizedTtl: {
    ...TTL,
    help: 'how long its other responses are cached (default: 30s)',
    also: ['kit'],
  },
} as const satisfies Settings;

/** Whether the options ask for any of these features. */
export function usesExternalAuth(
  options: GivenOptions<typeof EXTERNAL_AUTH_SETTINGS> & { readonly authorizationMode?: string },
): boolean {
  const isSet = (name: string): boolean => Reflect.get(options, name) !== undefined;
  const hasWebhook = options.authorizationMode?.includes('Webhook') === true;
  return hasWebhook || Object.keys(EXTERNAL_AUTH_SETTINGS).some(isSet);
}
