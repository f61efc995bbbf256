/** The values of `--service-address`. */
import type { HttpsRequest } from '../../base/ports/https-client';
import { isIpv6 } from '../machinery/addresses';
import { dnsLabelProblems } from '../machinery/name-validation';
import { quoted } from '../machinery/status';

/** Where to connect. An IPv6 host has no brackets. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
  /** Set for a Pod with a local process, whose address must not be dialed. */
  readonly connect?: HttpsRequest['connect'];
}

const ENTRY = /^([^/=]+)\/([^/=]+)=(?:\[(.+)\]|([\w.-]+)):(\d{1,5})$/;

/** Parses `NAMESPACE/NAME=HOST:PORT` entries into a map by Service. Throws a `RangeError`. */
export function parseServiceAddresses(
  entries: readonly string[] = [],
): ReadonlyMap<string, Endpoint> {
  const addresses = new Map<string, Endpoint>();
  for (const entry of entries) {
    const [, namespace = '', name = '', ipv6, host = '', digits] = ENTRY.exec(entry) ?? [];
    const port = Number(digits);
    const hasValidNames = [namespace, name].flatMap(dnsLabelProblems).length === 0;
    const hasValidAddress = port >= 1 && port <= 65_535 && (ipv6 === undefined || isIpv6(ipv6));
    if (!hasValidNames || !hasValidAddress) {
      throw new RangeError(
        `Service address ${quoted(entry)} is invalid. Use NAMESPACE/NAME=HOST:PORT, ` +
          'such as system/webhook-service=127.0.0.1:9443.',
      );
    }
    const service = `${namespace}/${name}`;
    if (addresses.has(service)) throw new RangeError(`Service ${service} has two addresses.`);
    addresses.set(service, { host: ipv6 ?? host, port });
  }
  return addresses;
}
