/**
 * Fills Secrets of type `kubernetes.io/service-account-token` with a token for the ServiceAccount
 * that they name, and deletes those whose account is gone (k8s: the tokens controller). The token
 * is valid as long as both the Secret and the account exist.
 */
import { textAt } from '../machinery/fields';
import { dnsSubdomainProblems } from '../machinery/name-validation';
import type { KeptObject } from '../registry';
import {
  keyIn,
  keyOf,
  SECRETS,
  SERVICE_ACCOUNTS,
  type Client,
  type Controller,
  type ControllerContext,
  type Secret,
  type ServiceAccount,
} from './framework';
import { objectPath } from './resource-table';

const TYPE = 'kubernetes.io/service-account-token';
const ACCOUNT = 'kubernetes.io/service-account.name';
const ACCOUNT_UID = 'kubernetes.io/service-account.uid';
/** The maximum lifetime of a token: 136 years. */
const LIFETIME_SECONDS = 2 ** 32;

/** The `token-secrets` controller. Each Secret gets the CA bundle of `kube-root-ca.crt`. */
export function tokenSecrets(
  { client, queue }: ControllerContext,
  { keptObjects }: { readonly keptObjects: readonly KeptObject[] },
): Controller {
  const certificates = keptObjects.find(
    ({ object }) => object.metadata.name === 'kube-root-ca.crt',
  );
  const authority = textAt(certificates?.object, 'data', 'ca.crt');
  /** By the key of each token Secret, the key of its ServiceAccount. */
  const accounts = new Map<string, string>();
  return {
    observes: {
      concerns: ({ group, resource }) =>
        group === '' && (resource === 'secrets' || resource === 'serviceaccounts'),
      changed({ resource }, object) {
        if (resource !== 'secrets' || object['type'] !== TYPE) return;
        const { namespace, annotations } = object.metadata;
        accounts.set(keyOf(object), keyIn(namespace, annotations?.[ACCOUNT] ?? ''));
        queue.add(keyOf(object));
      },
      deleted({ resource }, object) {
        const key = keyOf(object);
        if (resource === 'secrets') accounts.delete(key);
        else for (const [secret, account] of accounts) if (account === key) queue.add(secret);
      },
      // Account deletions may have been missed while no watch was running.
      listed: () => accounts.forEach((_, secret) => queue.add(secret)),
    },
    workers: 5,
    async reconcile(key) {
      const secret = await client.get(SECRETS, key);
      if (secret?.type === TYPE) await fill(client, secret, authority);
      else accounts.delete(key);
    },
  };
}

async function fill(client: Client, secret: Secret, authority: string): Promise<void> {
  const { annotations = {}, namespace, resourceVersion } = secret.metadata;
  const accountName = annotations[ACCOUNT] ?? '';
  // An invalid name, such as `%78` or `../x`, must not reach the URL.
  const isValid = dnsSubdomainProblems(accountName).length === 0;
  const account = isValid && (await client.get(SERVICE_ACCOUNTS, keyIn(namespace, accountName)));
  if (!account || (annotations[ACCOUNT_UID] ?? account.metadata.uid) !== account.metadata.uid) {
    await client.delete(SECRETS, secret);
    return;
  }
  const given = secret.data ?? {};
  const isOtherCa = given['ca.crt'] !== Buffer.from(authority).toString('base64');
  const stringData = {
    ...(given['token'] === undefined ? { token: await tokenFor(client, account, secret) } : {}),
    ...(authority !== '' && isOtherCa ? { 'ca.crt': authority } : {}),
    ...(given['namespace'] === undefined ? { namespace } : {}),
  };
  if (Object.keys(stringData).length === 0 && annotations[ACCOUNT_UID] !== undefined) return;
  const metadata = { resourceVersion, annotations: { [ACCOUNT_UID]: account.metadata.uid } };
  await client.patch(SECRETS, secret, { metadata, stringData });
}

/** Requests a token that becomes invalid once the Secret is deleted. */
async function tokenFor(client: Client, account: ServiceAccount, secret: Secret): Promise<string> {
  const { name, uid } = secret.metadata;
  const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name, uid };
  const body = { spec: { expirationSeconds: LIFETIME_SECONDS, boundObjectRef } };
  const path = `${objectPath(SERVICE_ACCOUNTS, account.metadata)}/token`;
  return textAt(await client.send({ method: 'POST', path, body }), 'status', 'token');
}
