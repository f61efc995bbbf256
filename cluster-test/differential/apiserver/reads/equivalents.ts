/**
 * Rewrites a request that keelson reads differently on purpose, so that kube-apiserver
 * gives the response that keelson must give. It uses none of keelson's parsers.
 */
import { escaped } from './field-selectors';
import { podAddresses } from './fixtures';
import { parameterOf } from './outcome';
import type { Read } from './subject';

/** A request for kube-apiserver, and how keelson differs if it responds alike. */
export interface Equivalent extends Read {
  readonly reason: string;
  /** The request replaces a start from before kube-apiserver's cache. */
  readonly isResumed: boolean;
}

const POD_IPS = /(?<=^|,)status\.podIPs(!=|==|=)((?:\\[\\,=]|[^\\,=])*)(?=,|$)/g;

const FIRST_ADDRESSES = new Map(podAddresses().map((all) => [escaped(all.join()), all[0]]));

function withParameter(read: Read, name: string, value: string | undefined): Read {
  if (value === parameterOf(read, name)) return read;
  const others = read.parameters.filter(([each]) => each !== name);
  return { path: read.path, parameters: value === undefined ? others : [...others, [name, value]] };
}

function isWatch(read: Read): boolean {
  return !/^(0|false)$/i.test(parameterOf(read, 'watch') ?? 'false');
}

function byFirstAddress(read: Read): Read {
  const selector = parameterOf(read, 'fieldSelector')?.replace(
    POD_IPS,
    (_, operator: string, value: string) =>
      `status.podIP${operator}${value && (FIRST_ADDRESSES.get(value) ?? 'none')}`,
  );
  return read.path.endsWith('/pods') ? withParameter(read, 'fieldSelector', selector) : read;
}

/** The requests whose responses keelson may give in place of that to `read`. */
export function equivalentsOf(read: Read): readonly Equivalent[] {
  const rewritten = byFirstAddress(read);
  const equivalents: Equivalent[] = [];
  if (rewritten !== read) {
    const reason = 'keelson selects by status.podIPs, lest a deletion reach every Pod';
    equivalents.push({ ...rewritten, reason, isResumed: false });
  }
  // The watched kinds have no objects before `$start`, so an earlier start has the same events.
  if (isWatch(read) && /^\$(0|default)$/.test(parameterOf(read, 'resourceVersion') ?? '')) {
    const reason = 'a durable server resumes a watch from before its cache began';
    const resumed = withParameter(rewritten, 'resourceVersion', '$start');
    equivalents.push({ ...resumed, reason, isResumed: true });
  }
  return equivalents;
}
