/** Service accounts as users and groups (K68): `system:serviceaccount:<namespace>:<name>`. */
import { nameProblems } from '../machinery/name-validation';
import { WELL_KNOWN } from './user';

/** Identifies a service account. */
export interface ServiceAccountName {
  readonly namespace: string;
  readonly name: string;
}

const PREFIX = 'system:serviceaccount:';

export function serviceAccountUser({ namespace, name }: ServiceAccountName): string {
  return `${PREFIX}${namespace}:${name}`;
}

/** The groups every account of a namespace is in. */
export function serviceAccountGroups(namespace: string): readonly string[] {
  const all = WELL_KNOWN.serviceAccountsGroup;
  return [all, `${all}:${namespace}`];
}

/** Parses a service account's user name. Returns undefined for any other name. */
export function parseServiceAccountUser(user: string): ServiceAccountName | undefined {
  if (!user.startsWith(PREFIX)) return undefined;
  const [namespace = '', name = '', ...more] = user.slice(PREFIX.length).split(':');
  const isValid =
    more.length === 0 &&
    nameProblems('dnsLabel', namespace).length === 0 &&
    nameProblems('dnsSubdomain', name).length === 0;
  return isValid ? { namespace, name } : undefined;
}
