/** Translates etcd's URL and TLS settings into the ports of a member. */
import { CommandError } from '../../../base/failure';
import { formatUrl, parseClientUrl, parseUrl } from '../../../setup/settings/port-url';
import type { ReplicaPorts } from '../../../runtime/replica/ports';
import type { GoFlags } from '../../flags/go/go-flags';
import { originsOf } from './cors';
import { dialTlsOf, tlsOf } from './tls-options';

/** Throws a `CommandError` that names the setting. */
export function portsOf(flags: GoFlags): ReplicaPorts {
  const peerUrls = listenUrlsOf(flags, 'listen-peer-urls');
  const clientUrls = listenUrlsOf(flags, 'listen-client-urls', 'listen-client-http-urls');
  const metricsUrls = listenUrlsOf(flags, 'listen-metrics-urls');
  // The listen URLs decide the scheme of the first members. In etcd, the advertised ones do.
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
      tls: tlsOf(flags, 'peer', peerUrls) ?? dialTlsOf(flags),
      skipClientSanVerification: flags.bool(skip) ?? flags.bool(`experimental-${skip}`),
    },
    client: {
      listenUrls: clientUrls,
      advertiseUrls: urlsOf(flags, 'advertise-client-urls'),
      origins: originsOf(flags),
      tls: tlsOf(flags, 'client', [...clientUrls, ...metricsUrls]),
    },
    metricsUrls,
  };
}

/** Go binds `localhost` to IPv4, whereas Node.js may choose `::1`. */
function listenUrlsOf(flags: GoFlags, ...names: string[]): readonly string[] {
  const urls = names.flatMap((name) => urlsOf(flags, name));
  return [...new Set(urls.map((url) => url.replace(/(?<=^https?:\/\/)localhost:/, '127.0.0.1:')))];
}

function urlsOf(flags: GoFlags, name: string): readonly string[] {
  const parse = name.includes('peer') ? parseUrl : parseClientUrl;
  return (flags.text(name)?.split(',') ?? []).map((url) => formatUrl(parse(url, `--${name}`)));
}
