/** Translates the `--oidc-*` flags into an issuer of an AuthenticationConfiguration. */
import { jwtIssuerOf, SIGNING_ALGORITHMS, type JwtIssuer } from '../../apiserver/external-auth';
import { ConfigError, ConfigField } from '../../apiserver/machinery/config-field';
import type { JsonObject } from '../../apiserver/machinery/object';
import { CommandError } from '../../base/failure';
import type { ExternalAuthOptions } from '../../setup/settings/options';
import { loadConfigFile } from '../../setup/settings/config-file';

/** The flag behind each field that can be invalid. */
const FLAGS: readonly (readonly [field: RegExp, flag: string])[] = [
  [/^issuer\.url/, '--oidc-issuer-url'],
  [/^issuer\.certificateAuthority/, '--oidc-ca-file'],
  [/^claimValidationRules\S*(?=:)/, '--oidc-required-claim'],
];

/** Undefined without these flags. An empty value counts as unset. Throws a `CommandError`. */
export function oidcIssuerOf(
  options: ExternalAuthOptions,
  ownIssuers: readonly string[],
): JwtIssuer | undefined {
  const isGiven = Object.entries(options).some(([name, value]) => /^oidc/.test(name) && value);
  if (!isGiven) return undefined;
  if (!options.oidcIssuerUrl || !options.oidcClientId) {
    throw new CommandError('The --oidc-* flags require --oidc-issuer-url and --oidc-client-id.');
  }
  const algorithms = options.oidcSigningAlgs?.length ? options.oidcSigningAlgs : ['RS256'];
  const unknown = algorithms.find((each) => !SIGNING_ALGORITHMS.includes(each));
  if (unknown !== undefined) {
    const known = SIGNING_ALGORITHMS.join(', ');
    throw new CommandError(`--oidc-signing-algs takes ${known}, got ${unknown}.`);
  }
  try {
    return { ...jwtIssuerOf(new ConfigField('', itemOf(options)), ownIssuers), algorithms };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw new CommandError(FLAGS.reduce((text, pair) => text.replace(...pair), error.message));
  }
}

function itemOf(options: ExternalAuthOptions): JsonObject {
  const { oidcIssuerUrl: url = '', oidcClientId = '', oidcCaFile: caFile } = options;
  const claim = options.oidcUsernameClaim || 'sub';
  // Without a prefix, a provider's `sub` could name any other user. An email address cannot.
  const prefix = options.oidcUsernamePrefix || (claim === 'email' ? '-' : `${url}#`);
  const required = new Map(options.oidcRequiredClaim?.filter(Boolean).map(requiredClaimOf));
  return {
    issuer: {
      url,
      audiences: [oidcClientId],
      // An empty file must not select the system's CAs.
      certificateAuthority:
        caFile === undefined ? '' : loadConfigFile('CA file', caFile, (pem) => `${pem}\n`),
    },
    claimMappings: {
      username: { claim, prefix: prefix === '-' ? '' : prefix },
      groups: { claim: options.oidcGroupsClaim, prefix: options.oidcGroupsPrefix ?? '' },
    },
    claimValidationRules: [...required].map(([claim, requiredValue]) => ({ claim, requiredValue })),
  };
}

function requiredClaimOf(text: string): readonly [claim: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw new CommandError(`--oidc-required-claim takes CLAIM=VALUE, got ${text}.`);
  return [text.slice(0, at).trim(), text.slice(at + 1).trim()];
}
