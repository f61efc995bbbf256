/** Validates network addresses as Go's `net` parses them. This layer may not import `node:net`. */

/** Four decimal numbers. Leading zeros are accepted, as Kubernetes does for old objects. */
export function isIpv4(text: string): boolean {
  const parts = text.split('.');
  return parts.length === 4 && parts.every((part) => /^\d+$/.test(part) && Number(part) <= 255);
}

/** Eight groups, of which a run of zeros may be left out and the last two be an IPv4 address. */
export function isIpv6(text: string): boolean {
  const halves = text.split('::');
  if (halves.length > 2 || !text.includes(':')) return false;
  const groups = halves.map((half) => (half === '' ? [] : half.split(':')));
  const last = groups.at(-1)?.at(-1) ?? '';
  const hasIpv4 = last.includes('.');
  if (hasIpv4 && !isIpv4(last)) return false;
  const hexadecimal = groups.flat().slice(0, hasIpv4 ? -1 : undefined);
  if (!hexadecimal.every((group) => /^[0-9a-fA-F]{1,4}$/.test(group))) return false;
  const length = hexadecimal.length + (hasIpv4 ? 2 : 0);
  return halves.length === 2 ? length < 8 : length === 8;
}

/** An address and the length of its prefix: `10.0.0.0/8`. */
export function isCidr(text: string): boolean {
  const [, address = '', length = ''] = /^([^/]*)\/(\d{1,3})$/.exec(text) ?? [];
  if (length === '') return false;
  return isIpv4(address) ? Number(length) <= 32 : isIpv6(address) && Number(length) <= 128;
}

/** Six, eight or twenty bytes: `00:00:5e:00:53:01`, with dashes, or `0000.5e00.5301`. */
export function isMacAddress(text: string): boolean {
  const separator = /[:-]/.exec(text)?.[0];
  const [size, expression] =
    separator === undefined ? [2, /^[0-9a-fA-F]{4}$/] : [1, /^[0-9a-fA-F]{2}$/];
  const parts = text.split(separator ?? '.');
  return parts.every((part) => expression.test(part)) && [6, 8, 20].includes(parts.length * size);
}
