/**
 * User impersonation, as by `kubectl --as` (K69). The caller needs the verb `impersonate` on the
 * user, on every group, on the uid and on every extra value in the headers.
 */
import type { ApiRequest } from '../machinery/api-handler';
import type { AuthorizationAttributes } from './authorizer';
import { parseServiceAccountUser, serviceAccountGroups } from './service-account-name';
import { WELL_KNOWN, type UserInfo } from './user';

/** The identity that a request asks to assume. */
export interface Impersonation {
  readonly user: UserInfo;
  /** The permissions that the caller must all have. */
  readonly demands: readonly AuthorizationAttributes[];
}

const PREFIX = 'impersonate-';
const EXTRA_PREFIX = `${PREFIX}extra-`;

/**
 * Reads the headers; undefined if there are none, `withoutUser` if they name groups, a uid or
 * extras and no user.
 */
export function impersonationOf(
  headers: ApiRequest['headers'],
  requester: UserInfo,
): Impersonation | 'withoutUser' | undefined {
  const names = Object.keys(headers).filter((name) => name.startsWith(PREFIX));
  if (names.length === 0) return undefined;
  const asked: UserInfo = {
    name: headers['impersonate-user'] ?? '',
    uid: headers['impersonate-uid'] ?? '',
    groups: valuesOf(headers['impersonate-group']),
    extra: Object.fromEntries(
      names
        .filter((name) => name.startsWith(EXTRA_PREFIX))
        .map((name) => [extraKey(name.slice(EXTRA_PREFIX.length)), valuesOf(headers[name])]),
    ),
  };
  if (asked.name === '') return 'withoutUser';
  return { user: { ...asked, groups: groupsOf(asked) }, demands: demandsOf(asked, requester) };
}

/** The server separates the values of a header that was sent several times by line feeds. */
function valuesOf(header: string | undefined): readonly string[] {
  return header === undefined ? [] : header.split('\n');
}

/** Header names are case-insensitive and allow few characters, so clients percent-encode keys. */
function extraKey(encoded: string): string {
  try {
    return decodeURIComponent(encoded);
  } catch {
    return encoded;
  }
}

/** Adds the implicit groups: those of a service account, and authenticated or unauthenticated. */
function groupsOf({ name, groups }: UserInfo): readonly string[] {
  const { authenticatedGroup, unauthenticatedGroup, anonymousUser } = WELL_KNOWN;
  const account = parseServiceAccountUser(name);
  const own =
    groups.length === 0 && account !== undefined ? serviceAccountGroups(account.namespace) : groups;
  if (name === anonymousUser) {
    return own.includes(unauthenticatedGroup) ? own : [...own, unauthenticatedGroup];
  }
  const isSaid = own.includes(authenticatedGroup) || own.includes(unauthenticatedGroup);
  return isSaid ? own : [...own, authenticatedGroup];
}

function demandsOf(asked: UserInfo, requester: UserInfo): readonly AuthorizationAttributes[] {
  const demand = (
    resource: string,
    name: string,
    { group = '', namespace = '', subresource = '' } = {},
  ): AuthorizationAttributes => ({
    user: requester,
    verb: 'impersonate',
    target: { kind: 'resource', group, version: 'v1', resource, subresource, namespace, name },
  });
  const group = 'authentication.k8s.io';
  const account = parseServiceAccountUser(asked.name);
  return [
    account === undefined
      ? demand('users', asked.name)
      : demand('serviceaccounts', account.name, { namespace: account.namespace }),
    ...(asked.uid === '' ? [] : [demand('uids', asked.uid, { group })]),
    ...asked.groups.map((name) => demand('groups', name)),
    ...Object.entries(asked.extra).flatMap(([subresource, values]) =>
      values.map((value) => demand('userextras', value, { group, subresource })),
    ),
  ];
}
