/**
 * The address of a member in the member table. It is `host:port`, which peers dial with their own
 * scheme, or comma-separated URLs, which only members with separate peer ports can dial.
 */

/** A hello carries the address, and must not truncate it. */
export const ADDRESS_LENGTH_MAX = 500;

/** The URLs of an address; none if it is `host:port`. */
export function urlsIn(address: string): readonly string[] {
  return /^https?:\/\//.test(address) ? address.split(',') : [];
}

/** Each `host:port` of an address. */
export function hostsOf(address: string): readonly string[] {
  const urls = urlsIn(address);
  return urls.length === 0 ? [address] : urls.map((url) => url.replace(/^https?:\/\//, ''));
}

/** Whether two addresses have a `host:port` in common. */
export function sharesHost(a: string, b: string): boolean {
  return hostsOf(a).some((host) => hostsOf(b).includes(host));
}
