/** Translates etcd's URL and TLS settings into the ports of a member. */
import { CommandError } from '../../../base/failure';
import { formatUrl, parseUrls } from '../../../runtime/etcd/member/identity';
import type { PortTls, ReplicaPorts } from '../../../runtime/replica/ports';
import type { GoFlags } from '../../flags/go/go-flags';
import { commaList } from '../../flags/parsers';

/** The flag of each field of {@link PortTls}. */
const TLS_FLAGS = {
  client: {
    cert: 'cert-file',
    key: 'key-file',
    ca: 'trusted-ca-file',
    clientCertAuth: 'client-cert-auth',
    allowedHostnames: 'client-cert-allowed-hostname',
  },
  peer: {
    cert: 'peer-cert-file',
    key: 'peer-key-file',
    ca: 'peer-trusted-ca-file',
    clientCertAuth: 'peer-client-cert-auth',
    allowedHostnames: 'peer-cert-allowed-hostname',
    allowedCommonNames: 'peer-cert-allowed-cn',
  },
} as const;

type Side = keyof typeof TLS_FLAGS;

/** Throws a `CommandError` that names the setting. */
export function portsOf(flags: GoFlags): ReplicaPorts {
  const peerUrls = listenUrlsOf(flags, 'listen-peer-urls');
  const clientUrls = listenUrlsOf(flags, 'listen-client-urls', 'listen-client-http-urls');
  const metricsUrls = listenUrlsOf(flags, 'listen-metrics-urls');
  // The listen URLs decide whether a member dials with TLS. In etcd, the advertised ones do.
  const advertised = flags.text('initial-advertise-peer-urls') ?? '';
  if (advertised.includes('https:') && !peerUrls.some((url) => url.startsWith('https:'))) {
    throw new CommandError(
      '--initial-advertise-peer-urls has an https URL, so --listen-peer-urls needs one too. ' +
        'Without it, this member would dial its peers without TLS.',
    );
  }
  const skip = 'peer-skip-client-san-verification';
  return {
    peer: {
      listenUrls: peerUrls,
      tls: tlsOf(flags, 'peer', peerUrls),
      skipClientSanVerification: flags.bool(skip) ?? flags.bool(`experimental-${skip}`),
    },
    client: {
      listenUrls: clientUrls,
      advertiseUrls: urlsOf(flags, 'advertise-client-urls'),
      tls: tlsOf(flags, 'client', [...clientUrls, ...metricsUrls]),
    },
    metricsUrls,
  };
}

/** The TLS flags of a side that has no `https` URL. etcd ignores them too. */
export function unusedTlsFlags(flags: GoFlags, ports: ReplicaPorts): readonly string[] {
  return (['client', 'peer'] as const)
    .filter((side) => ports[side].tls === undefined)
    .flatMap((side) => Object.values(TLS_FLAGS[side]))
    .filter((name) => (flags.text(name) ?? 'false') !== 'false')
    .map((name) => `--${name}`);
}

/** What the value of a flag with a default stands for. */
export function choiceOf<T>(flags: GoFlags, name: string, choices: Readonly<Record<string, T>>): T {
  const text = flags.text(name) ?? '';
  if (Object.hasOwn(choices, text)) return choices[text] as T;
  throw new CommandError(
    `--${name} must be one of ${Object.keys(choices).join(', ')}, got "${text}".`,
  );
}

function tlsOf(flags: GoFlags, side: Side, urls: readonly string[]): PortTls | undefined {
  const secure = urls.find((url) => url.startsWith('https:'));
  if (secure === undefined) return undefined;
  const names = TLS_FLAGS[side];
  const [cert, key, ca] = [names.cert, names.key, names.ca].map((name) => flags.text(name));
  if (cert === undefined || key === undefined) {
    throw new CommandError(`${secure} requires --${names.cert} and --${names.key}.`);
  }
  const listOf = (name: string): readonly string[] | undefined => {
    const text = flags.text(name);
    return text === undefined ? undefined : commaList(text);
  };
  const checks = {
    clientCertAuth: flags.bool(names.clientCertAuth) === true || undefined,
    allowedHostnames: listOf(names.allowedHostnames),
    allowedCommonNames: side === 'peer' ? listOf(TLS_FLAGS.peer.allowedCommonNames) : undefined,
  };
  const check = Object.entries(names).find(([field]) => Reflect.get(checks, field) !== undefined);
  if (check !== undefined && ca === undefined) {
    throw new CommandError(`--${check[1]} requires --${names.ca}.`);
  }
  const versions = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;
  return { cert, key, ca, ...checks, minVersion: choiceOf(flags, 'tls-min-version', versions) };
}

/** Go binds `localhost` to IPv4, whereas Node.js may choose `::1`. */
function listenUrlsOf(flags: GoFlags, ...names: string[]): readonly string[] {
  const urls = names.flatMap((name) => urlsOf(flags, name));
  return [...new Set(urls.map((url) => url.replace('//localhost:', '//127.0.0.1:')))];
}

function urlsOf(flags: GoFlags, name: string): readonly string[] {
  const text = flags.text(name);
  return text === undefined ? [] : parseUrls(name, text).map(formatUrl);
}
