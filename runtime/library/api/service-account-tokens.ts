/** The service account tokens of an API server that has no key files. */
import { ServiceAccountTokens, type ServiceAccountTokensOptions } from '../../../apiserver/auth';
import { CommandError } from '../../../base/failure';
import { createSigningKey } from '../../../base/node';
import { SERVICE_ACCOUNT_SETTINGS } from '../../../setup/settings/settings';

/** Fills in the defaults. Throws a `CommandError` for an unusable key. */
export function serviceAccountTokens({
  issuer = SERVICE_ACCOUNT_SETTINGS.serviceAccountIssuer.default,
  signingKey = createSigningKey(),
  acceptedKeys = [],
  ...rest
}: Partial<ServiceAccountTokensOptions> = {}): ServiceAccountTokens {
  try {
    return new ServiceAccountTokens({ issuer, signingKey, acceptedKeys, ...rest });
  } catch (error) {
    throw new CommandError(`Invalid service account keys: ${(error as Error).message}`);
  }
}
