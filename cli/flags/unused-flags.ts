/** Flags that others make ineffective. They get a warning, since the server runs without them. */
import { flagOf, type GivenOptions, type Settings } from '../../base/arguments/settings';
import { MACHINE_SETTINGS } from '../../setup/settings/cluster-settings';
import { API_SETTINGS } from '../../setup/settings/settings';
import { MEMBER_SETTINGS } from '../../setup/settings/store-settings';

/** The warning for `keelson replica`, if there is one. */
export function unusedReplicaFlags(
  flags: GivenOptions<typeof MEMBER_SETTINGS> & { readonly members?: unknown },
): string | undefined {
  const { join, memberDir, ca, cert, key, clientCertOptional, insecurePlaintext } = MEMBER_SETTINGS;
  if ((flags.members ?? flags.clusterId) === undefined) {
    const table = { join, memberDir, ca, cert, key, insecurePlaintext };
    return warningOf('--members is not set', table, flags);
  }
  if (flags.insecurePlaintext !== true) return undefined;
  return warningOf('--insecure-plaintext is set', { ca, cert, key, clientCertOptional }, flags);
}

/** The warning for `keelson serve`, if there is one. */
export function unusedServeFlags(
  flags: GivenOptions<typeof API_SETTINGS> & { readonly apiservers: number },
): string | undefined {
  if (flags.apiservers > 0) return undefined;
  const table: Settings = { apiListen: MACHINE_SETTINGS.apiListen, ...API_SETTINGS };
  return warningOf('--apiservers is 0', table, flags);
}

function warningOf(reason: string, table: Settings, flags: object): string | undefined {
  const given = Object.entries(table)
    .filter(([name, setting]) => (Reflect.get(flags, name) ?? setting.default) !== setting.default)
    .map(([name, setting]) => flagOf(name, setting));
  if (given.length === 0) return undefined;
  return `flags without effect, because ${reason}: ${given.join(', ')}`;
}
