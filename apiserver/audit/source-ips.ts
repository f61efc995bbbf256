/** The addresses that a request has passed, as its audit event lists them. */
import { IPv4, IPv6 } from 'ipaddr.js';

/** The values of `X-Forwarded-For` and `X-Real-Ip`, which a client can forge, then the peer's. */
export function sourceIpsOf(
  headers: Readonly<Record<string, string | undefined>>,
  remoteAddress: string,
): readonly string[] {
  const addresses = (headers['x-forwarded-for'] ?? '')
    .split(',')
    .flatMap((each) => canonical(each.trim()) ?? []);
  const real = canonical(headers['x-real-ip'] ?? '');
  if (real !== undefined && !addresses.includes(real)) addresses.push(real);
  const peer = canonical(remoteAddress) ?? remoteAddress;
  return addresses.at(-1) === peer ? addresses : [...addresses, peer];
}

function canonical(text: string): string | undefined {
  if (IPv4.isValidFourPartDecimal(text)) return text;
  if (!IPv6.isValid(text) || text.includes('%')) return undefined;
  const address = IPv6.parse(text);
  return address.isIPv4MappedAddress()
    ? address.toIPv4Address().toString()
    : address.toRFC5952String();
}
