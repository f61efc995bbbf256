/**
 * A test server with RBAC, assembled as by `keelson apiserver` except for certificates, and helpers
 * to call it as different users.
 */
import { delay } from '../../base/ports/clock';
import {
  createSigningKey,
  isCertificate,
  RealClock,
  requestedOrganizations,
} from '../../base/node';
import { standardPlugins } from '../admission';
import {
  mastersAuthorizer,
  rbacAuthorizer,
  ServiceAccountAuthenticator,
  ServiceAccountTokens,
  unionAuthorizer,
  type Authenticator,
} from '../auth';
import type { ApiServerOptions } from '../api-server';
import { MASTER, startTestApi, type TestAnswer, type TestApi, type TestRequest } from './test-api';

/** RBAC's API. */
export const RBAC = '/apis/rbac.authorization.k8s.io/v1';
/** The API of authentication reviews. */
export const AUTHENTICATION = '/apis/authentication.k8s.io/v1';
/** The API of authorization reviews. */
export const AUTHORIZATION = '/apis/authorization.k8s.io/v1';
/** The service accounts of `default`. */
export const ACCOUNTS = '/api/v1/namespaces/default/serviceaccounts';
/** The token issuer of these tests. */
export const ISSUER = 'https://issuer.test';

/** The fields of a review response that tests read. */
export interface Reviewed {
  readonly status: {
    readonly token: string;
    readonly expirationTimestamp: string;
    readonly allowed: boolean;
    readonly reason: string;
    readonly incomplete: boolean;
    readonly resourceRules: readonly { readonly resources: readonly string[] }[];
    readonly nonResourceRules: readonly unknown[];
    readonly userInfo: Readonly<Record<string, unknown>>;
  };
  readonly spec: Readonly<Record<string, unknown>>;
}

/** Casts a response's body to a review. */
export const reviewed = ({ json }: TestAnswer): Reviewed => json as unknown as Reviewed;

/** Trusts `x-user: name,group,…`, and leaves other requests to the next authenticator. */
const byHeader: Authenticator = {
  authenticate({ headers }) {
    const [name, ...groups] = (headers['x-user'] ?? '').split(',');
    if (name === undefined || name === '') return Promise.resolve({ kind: 'notMine' });
    return Promise.resolve({ kind: 'user', user: { name, uid: '', groups, extra: {} } });
  },
};

/** The admission of a real server. */
export const allPlugins: ApiServerOptions['admissionPlugins'] = (parts) =>
  standardPlugins({ ...parts, certificates: { isCertificate, requestedOrganizations } });

const tokens = new ServiceAccountTokens({
  issuer: ISSUER,
  signingKey: createSigningKey(),
  acceptedKeys: [],
});

/** Starts a server with RBAC, which is closed at the end of the test. */
export function startGuarded(
  test: Parameters<typeof startTestApi>[0],
  options: Parameters<typeof startTestApi>[1] = {},
): Promise<TestApi> {
  return startTestApi(test, {
    ...options,
    authenticators: ({ storageOf, clock }) => [
      byHeader,
      new ServiceAccountAuthenticator({ tokens, storageOf, clock }),
    ],
    authorizer: (parts) => unionAuthorizer(mastersAuthorizer, rbacAuthorizer(parts)),
    serviceAccountTokens: tokens,
    admissionPlugins: allPlugins,
  });
}

/** Sends a request as the given user. */
export function as(
  api: TestApi,
  user: string,
  [method, url]: readonly [method: string, url: string],
  { headers, ...rest }: TestRequest = {},
): Promise<TestAnswer> {
  return api.call(method, url, { ...rest, headers: { 'x-user': user, ...headers } });
}

/** Creates something as an administrator. */
export async function make(api: TestApi, url: string, body: object): Promise<void> {
  const { status, text } = await as(api, MASTER, ['POST', url], { body });
  if (status !== 201) throw new Error(text);
}

const clock = new RealClock();
const ATTEMPTS_MAX = 2_000;

/** Polls until a condition holds, to let the authorizer's watch deliver a recent write. */
export async function eventually(what: string, condition: () => Promise<boolean>): Promise<void> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    if (await condition()) return;
    await delay(clock, 0);
  }
  throw new Error(`Not within ${ATTEMPTS_MAX} attempts: ${what}`);
}

/** Binds a ClusterRole to a user and waits until that takes effect. */
export async function grant(
  api: TestApi,
  user: string,
  { rules, namespace }: { readonly rules: readonly object[]; readonly namespace?: string },
): Promise<void> {
  const name = `for-${user}`;
  await make(api, `${RBAC}/clusterroles`, { metadata: { name }, rules });
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name };
  const subjects = [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: user }];
  const place =
    namespace === undefined ? 'clusterrolebindings' : `namespaces/${namespace}/rolebindings`;
  await make(api, `${RBAC}/${place}`, { metadata: { name }, roleRef, subjects });
  // Every user has two rules for reviews of its own rights.
  const wanted = 2 + rules.filter((rule) => 'resources' in rule).length;
  await eventually(`${user} has the rules of ${name}`, async () => {
    const spec = { namespace: namespace ?? 'default' };
    const answer = await as(api, user, ['POST', `${AUTHORIZATION}/selfsubjectrulesreviews`], {
      body: { spec },
    });
    const count = answer.status === 201 ? reviewed(answer).status.resourceRules.length : 0;
    return count >= wanted;
  });
}
