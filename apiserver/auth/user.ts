/** The authenticated user of a request (K67). */
export interface UserInfo {
  readonly name: string;
  readonly uid: string;
  readonly groups: readonly string[];
  readonly extra: Readonly<Record<string, readonly string[]>>;
}

/** User and group names that have a built-in meaning. */
export const WELL_KNOWN = {
  anonymousUser: 'system:anonymous',
  unauthenticatedGroup: 'system:unauthenticated',
  authenticatedGroup: 'system:authenticated',
  mastersGroup: 'system:masters',
  serviceAccountsGroup: 'system:serviceaccounts',
} as const;

/** The user of the API server's own requests. */
export const API_SERVER_USER: UserInfo = {
  name: 'system:apiserver',
  uid: '',
  groups: [WELL_KNOWN.mastersGroup, WELL_KNOWN.authenticatedGroup],
  extra: {},
};
