/** The settings by which a system forbids user namespaces, and so bubblewrap. */
import { readFileSync } from 'node:fs';

/** Each setting's name, the value that forbids user namespaces, and one that allows them. */
const SETTINGS = [
  // Ubuntu since 24.04. Its profile `bwrap-userns-restrict` is no remedy: it denies capabilities.
  ['kernel.apparmor_restrict_unprivileged_userns', '1', '0'],
  ['kernel.unprivileged_userns_clone', '0', '1'],
  ['user.max_user_namespaces', '0', '15000'],
] as const;

/** The end of an error's sentence that says how to lift the restrictions. Empty without any. */
export function restrictionRemedy(sysctls = '/proc/sys'): string {
  const changes = SETTINGS.filter(([name, forbids]) => valueOf(sysctls, name) === forbids).map(
    ([name, , allows]) => `${name}=${allows}`,
  );
  if (changes.length === 0) return '';
  return `; to allow user namespaces, run \`sudo sysctl -w ${changes.join(' ')}\``;
}

function valueOf(sysctls: string, name: string): string | undefined {
  try {
    return readFileSync(`${sysctls}/${name.replace('.', '/')}`, 'utf8').trim();
  } catch {
    // Most kernels have only some of the settings.
    return undefined;
  }
}
