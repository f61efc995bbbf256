/** What `keelson up` says at its start about logins that are going to fail. */
import { flagName } from '../base/arguments/settings';
import { systemCode } from '../base/node';
import { externalAuthModule } from '../runtime/apiserver/check-options';
import { dataPaths, requireClusterFile, updateClusterFile } from '../setup/data-dir/data-directory';
import { EXTERNAL_AUTH_SETTINGS } from '../setup/settings/external-auth-settings';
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

/** Records the login flags of this start, and warns if the previous start had further ones. */
export function droppedLoginWarnings(dataDir: string, options: Partial<AccessOptions>): string[] {
  const paths = dataPaths(dataDir);
  const given = Object.keys(EXTERNAL_AUTH_SETTINGS)
    .filter((name) => Reflect.get(options, name) !== undefined)
    .map((name) => `--${flagName(name)}`);
  const { loginFlags: before = [] } = requireClusterFile(paths);
  if (before.join() === given.join()) return [];
  try {
    updateClusterFile(paths, (cluster) => ({ ...cluster, loginFlags: given }));
  } catch (error) {
    // A full disk must not stop a cluster that is ready. The next start records the flags.
    if (systemCode(error) === undefined) throw error;
  }
  const dropped = before.filter((flag) => !given.includes(flag));
  if (dropped.length === 0) return [];
  return [
    `WARNING: the previous start had ${dropped.join(', ')}. Login flags are not stored: ` +
      'if users still depend on them, restart with them, or add them to keelson-settings.json.',
  ];
}
