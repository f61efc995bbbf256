/**
 * What the stand-in does with etcd's flags. The peer TLS flags are ignored, not rejected: it opens
 * no peer port.
 */
import { flagTableOf, type FlagRow, type FlagTable } from '../../../flags/go/flag-table';
import { ETCD_SETTINGS } from '../../etcd/settings';

const HONOURED = ['data-dir', 'help', 'listen-client-urls', 'name', 'version'];

/** The flags that the stand-in rejects, each with the values that it accepts nevertheless. */
const REJECTED: Readonly<Record<string, readonly string[]>> = {
  'auth-token': ['simple'],
  'auth-token-ttl': [],
  'auto-tls': ['false'],
  'bcrypt-cost': [],
  'cert-file': [],
  'cipher-suites': [],
  'client-cert-allowed-hostname': [],
  'client-cert-auth': ['false'],
  'client-crl-file': [],
  'config-file': [],
  'host-whitelist': ['*'],
  'key-file': [],
  'tls-min-version': [],
  'trusted-ca-file': [],
};

/** How the stand-in treats a flag of etcd. Values that it does not use are not parsed. */
function standInRow(name: string, row: FlagRow): FlagRow {
  if (name === 'listen-client-urls') return { treatment: 'honoured', type: 'strings' };
  const type = row.type === 'bool' ? 'bool' : 'string';
  if (HONOURED.includes(name)) return { treatment: 'honoured', type };
  const equivalents = REJECTED[name];
  return equivalents
    ? { treatment: 'rejected', type, equivalents }
    : { treatment: 'ignored', type };
}

/** What the stand-in does with each flag. */
export const ETCD_FLAGS: FlagTable = flagTableOf(
  'etcd',
  Object.fromEntries(
    Object.entries(ETCD_SETTINGS).map(([name, row]) => [name, standInRow(name, row)]),
  ),
);
