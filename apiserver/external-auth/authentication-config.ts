/**
 * Reads Kubernetes' AuthenticationConfiguration:
 *
 *   apiVersion: apiserver.config.k8s.io/v1
 *   kind: AuthenticationConfiguration
 *   jwt:
 *     - issuer: { url: https://id.example.com, audiences: [kubernetes] }
 *       claimMappings:
 *         username: { claim: email, prefix: '' }
 *   anonymous: { enabled: true, conditions: [{ path: /readyz }] }
 */
import { hasCertificate, type UserInfo } from '../auth';
import { parseConfig, type ConfigField } from '../machinery/config-field';
import {
  duplicateField,
  forbiddenField,
  invalidField,
  requiredField,
  tooManyField,
} from '../machinery/field-error';
import { userMappingOf, type FromClaims } from './claim-mappings';
import { SIGNING_ALGORITHMS, type KeySource } from './issuer-keys';

/** An identity provider, and how its tokens become users. */
export interface JwtIssuer {
  readonly source: KeySource;
  /** The accepted audiences. A token must name one of them. */
  readonly audiences: readonly string[];
  readonly algorithms: readonly string[];
  readonly userOf: FromClaims<UserInfo>;
}

/** A valid configuration. */
export interface AuthenticationConfig {
  readonly issuers: readonly JwtIssuer[];
  /** Without `paths`, an enabled anonymous user may ask for any path. */
  readonly anonymous?: { readonly isEnabled: boolean; readonly paths: readonly string[] };
}

const ISSUERS_MAX = 64;

const typeOf = (version: string): { apiVersion: string; kind: string } => ({
  apiVersion: `apiserver.config.k8s.io/${version}`,
  kind: 'AuthenticationConfiguration',
});

/** Throws a `ConfigError`. `ownIssuers` are those of service account tokens. */
export function parseAuthenticationConfig(
  text: string,
  ownIssuers: readonly string[],
): AuthenticationConfig {
  const types = [typeOf('v1'), typeOf('v1beta1'), typeOf('v1alpha1')] as const;
  const { jwt, anonymous } = parseConfig(text, { types }, 'jwt', 'anonymous');
  const items = jwt.items();
  if (items.length > ISSUERS_MAX) jwt.refuse(tooManyField(jwt.path, items.length, ISSUERS_MAX));
  const issuers = items.map((item) => jwtIssuerOf(item, ownIssuers));
  for (const [i, { source }] of issuers.entries()) {
    const earlier = issuers.slice(0, i).map((each) => each.source);
    if (earlier.some(({ url }) => url === source.url)) {
      jwt.refuse(duplicateField(`jwt[${i}].issuer.url`, source.url));
    }
  }
  if (anonymous.value === undefined) return { issuers };
  const { enabled, conditions } = anonymous.fields('enabled', 'conditions');
  const isEnabled = enabled.flag() ?? false;
  const paths = conditions.items().map((each) => each.fields('path').path.text());
  if (!isEnabled && paths.length > 0) {
    conditions.refuse(forbiddenField(conditions.path, 'conditions need "enabled: true"'));
  }
  return { issuers, anonymous: { isEnabled, paths } };
}

/** Reads one item of `jwt`. Throws a `ConfigError`. */
export function jwtIssuerOf(item: ConfigField, ownIssuers: readonly string[]): JwtIssuer {
  const fields = item.fields(
    'issuer',
    'claimValidationRules',
    'claimMappings',
    'userValidationRules',
  );
  const issuer = fields.issuer.fields(
    'url',
    'discoveryURL',
    'certificateAuthority',
    'egressSelectorType',
    'audiences',
    'audienceMatchPolicy',
  );
  const { discoveryURL, egressSelectorType: egress } = issuer;
  const url = urlOf(issuer.url);
  if (ownIssuers.includes(url)) {
    item.refuse(invalidField(issuer.url.path, url, 'is the issuer of service account tokens'));
  }
  const base = url.replace(/\/$/, '');
  const discoveryUrl =
    discoveryURL.optionalText() === ''
      ? `${base}/.well-known/openid-configuration`
      : urlOf(discoveryURL);
  if (discoveryUrl.replace(/\/$/, '') === base) {
    item.refuse(invalidField(discoveryURL.path, discoveryUrl, 'must be different from url'));
  }
  if (egress.optionalText() !== '') {
    item.refuse(forbiddenField(egress.path, 'keelson has no egress selectors'));
  }
  return {
    source: { url, discoveryUrl, caBundle: authorityOf(issuer.certificateAuthority) },
    audiences: audiencesOf(issuer.audiences, issuer.audienceMatchPolicy),
    algorithms: SIGNING_ALGORITHMS,
    userOf: userMappingOf(fields),
  };
}

function urlOf(field: ConfigField): string {
  const text = field.text();
  if (/^https:\/\/[^\s/@?#]+(\/[^\s?#]*)?$/i.test(text) && URL.canParse(text)) return text;
  const detail = 'must be an https URL without a user, query or fragment';
  return field.refuse(invalidField(field.path, text, detail));
}

function authorityOf(field: ConfigField): string {
  const pem = field.optionalText();
  if (pem === '' || hasCertificate(pem)) return pem;
  const detail = 'must contain PEM certificates, with their line breaks';
  return field.refuse(invalidField(field.path, '<omitted>', detail));
}

function audiencesOf(field: ConfigField, policy: ConfigField): readonly string[] {
  const audiences = field.items().map((item) => item.text());
  if (audiences.length === 0) field.refuse(requiredField(field.path, 'at least one audience'));
  if (policy.optionalText() !== '') policy.choice(['MatchAny']);
  else if (audiences.length > 1) {
    policy.refuse(requiredField(policy.path, 'must be MatchAny for several audiences'));
  }
  return audiences;
}
