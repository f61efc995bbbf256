/** Translates etcd's TLS settings. One that would protect less than it says is an error. */
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { openSslSuitesOf } from '../../../base/tls';
import { etcdPaths } from '../../../setup/data-dir/etcd/identity';
import type { PortTls, ReplicaPorts } from '../../../runtime/replica/ports';
import type { GoFlags } from '../../flags/go/go-flags';
import { CLIENT_ALLOWED_CN } from './settings';
import { choiceOf, positive } from './values';

const TLS_FLAGS = {
  client: {
    cert: 'cert-file',
    key: 'key-file',
    ca: 'trusted-ca-file',
    crl: 'client-crl-file',
    auto: 'auto-tls',
    clientCertAuth: 'client-cert-auth',
    allowedHostnames: 'client-cert-allowed-hostname',
    allowedCommonNames: CLIENT_ALLOWED_CN,
  },
  peer: {
    cert: 'peer-cert-file',
    key: 'peer-key-file',
    ca: 'peer-trusted-ca-file',
    crl: 'peer-crl-file',
    auto: 'peer-auto-tls',
    clientCertAuth: 'peer-client-cert-auth',
    allowedHostnames: 'peer-cert-allowed-hostname',
    allowedCommonNames: 'peer-cert-allowed-cn',
    dialCert: 'peer-client-cert-file',
    dialKey: 'peer-client-key-file',
  },
} as const;

const SIDES = ['client', 'peer'] as const;
type Side = (typeof SIDES)[number];

/** Undefined without an `https` URL. Throws a `CommandError` that names the setting. */
export function tlsOf(flags: GoFlags, side: Side, urls: readonly string[]): PortTls | undefined {
  const secure = urls.find((url) => /^(https|unixs):/.test(url));
  if (secure === undefined) return undefined;
  const names = TLS_FLAGS[side];
  const cert = flags.text(names.cert);
  const key = flags.text(names.key);
  if (isSet(flags, names.auto) && (cert ?? key) === undefined) {
    return { ...selfSignedOf(flags, side), ...protocolOf(flags) };
  }
  if (cert === undefined || key === undefined) {
    throw new CommandError(`${secure} requires --${names.cert} and --${names.key}.`);
  }
  const dialWith = side === 'peer' ? dialPairOf(flags) : undefined;
  return { cert, key, dialWith, ...checksOf(flags, side), ...protocolOf(flags) };
}

/** For a member without an `https` peer URL to dial with. Incomplete settings are unused. */
export function dialTlsOf(flags: GoFlags): PortTls | undefined {
  try {
    return tlsOf(flags, 'peer', ['https:']);
  } catch (error) {
    if (error instanceof CommandError) return undefined;
    throw error;
  }
}

/** The TLS flags of a side without an `https` URL, and `auto-tls` beside files. As in etcd. */
export function unusedTlsFlags(flags: GoFlags, ports: ReplicaPorts): readonly string[] {
  const names = SIDES.flatMap((side): readonly string[] => {
    const { tls } = ports[side];
    if (tls === undefined) return Object.values(TLS_FLAGS[side]);
    return tls.selfSignedDays === undefined ? [TLS_FLAGS[side].auto] : [];
  });
  if (SIDES.every((side) => ports[side].tls === undefined)) names.push('cipher-suites');
  return names.filter((name) => isSet(flags, name)).map((name) => `--${name}`);
}

/** Names the URLs at which a demand for certificates does not apply. */
export function tlsWarnings(flags: GoFlags, ports: ReplicaPorts): readonly string[] {
  return SIDES.flatMap((side) => {
    const { clientCertAuth, ca } = TLS_FLAGS[side];
    const demand = [clientCertAuth, ca].find((name) => isSet(flags, name));
    if (demand === undefined) return [];
    const open = ports[side].listenUrls.filter((url) => /^(http|unix):/.test(url));
    return open.map((url) => `${url} has no TLS, so --${demand} does not protect it`);
  });
}

/** The files are where etcd keeps them. etcd silently drops the side's other settings. */
function selfSignedOf(flags: GoFlags, side: Side): PortTls {
  const { auto, ...others } = TLS_FLAGS[side];
  const dropped = Object.values(others).find((name) => isSet(flags, name));
  if (dropped !== undefined) {
    throw new CommandError(
      `--${auto} checks no certificates, so --${dropped} would have no effect. Remove it, or ` +
        `set --${others.cert} and --${others.key}.`,
    );
  }
  const { dataDir } = etcdPaths({ name: flags.text('name'), dataDir: flags.text('data-dir') });
  return {
    cert: join(dataDir, 'fixtures', side, 'cert.pem'),
    key: join(dataDir, 'fixtures', side, 'key.pem'),
    selfSignedDays: 365 * positive(flags, 'self-signed-cert-validity'),
  };
}

function checksOf(flags: GoFlags, side: Side): Partial<PortTls> {
  const { ca, crl, clientCertAuth, allowedHostnames, allowedCommonNames } = TLS_FLAGS[side];
  const checks = [clientCertAuth, allowedHostnames, allowedCommonNames, crl];
  const check = checks.find((name) => isSet(flags, name));
  const hasCa = isSet(flags, ca) || (side === 'peer' && isSet(flags, clientCertAuth));
  if (check !== undefined && !hasCa) throw new CommandError(`--${check} requires --${ca}.`);
  return {
    ca: flags.text(ca),
    crl: flags.text(crl),
    clientCertAuth: isSet(flags, clientCertAuth),
    allowedHostnames: flags.list(allowedHostnames),
    allowedCommonNames: flags.list(allowedCommonNames),
  };
}

function dialPairOf(flags: GoFlags): PortTls['dialWith'] {
  const { dialCert, dialKey } = TLS_FLAGS.peer;
  const cert = flags.text(dialCert);
  const key = flags.text(dialKey);
  if (cert !== undefined && key !== undefined) return { cert, key };
  if ((cert ?? key) === undefined) return undefined;
  throw new CommandError(`Set both --${dialCert} and --${dialKey}, or neither.`);
}

function protocolOf(flags: GoFlags): Pick<PortTls, 'minVersion' | 'cipherSuites'> {
  const versions = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;
  const minVersion = choiceOf(flags, 'tls-min-version', versions);
  const names = flags.list('cipher-suites');
  if (names.length === 0) return { minVersion };
  const cipherSuites = names.flatMap((name) => {
    const suites = openSslSuitesOf(name);
    if (suites !== undefined) return suites;
    throw new CommandError(
      `--cipher-suites has the unknown suite "${name}". Use Go's names, such as ` +
        'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256.',
    );
  });
  return cipherSuites.length === 0 ? { minVersion: 'TLSv1.3' } : { minVersion, cipherSuites };
}

function isSet(flags: GoFlags, name: string): boolean {
  return (flags.text(name) ?? 'false') !== 'false';
}
