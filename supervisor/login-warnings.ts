/** What `keelson up` says at its start about logins that are going to fail. */
import { externalAuthModule } from '../runtime/apiserver/check-options';
import type { AccessOptions } from '../setup/settings/options';

/** A warning for each identity provider whose certificate cannot be verified. */
export async function providerWarnings(options: Partial<AccessOptions>): Promise<string[]> {
  // The running server reports a file that has become unusable since it started.
  const probe = externalAuthModule(options)
    ?.untrustedProviders(options)
    .catch(() => []);
  const untrusted = (await probe) ?? [];
  const remedy = options.oidcIssuerUrl ? '--oidc-ca-file' : 'its issuer.certificateAuthority';
  return untrusted.flatMap(({ url, reason }) => [
    `WARNING: the identity provider ${url} is not trusted, so its tokens get 401. Check ${remedy}.`,
    `  ${reason}`,
  ]);
}
