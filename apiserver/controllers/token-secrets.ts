/**
 * Fills Secrets of type `kubernetes.io/service-account-token` with a token for the ServiceAccount
 * that they name, and deletes those whose account is gone (k8s: the tokens controller). The token
 * is valid as long as both the Secret and the account exist.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Loopback } from '../loopback';
import { objectAt, textAt } from '../machinery/fields';
import { dnsSubdomainProblems } from '../machinery/name-validation';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { KeptObject, ResourceDefinition } from '../registry';
import type { Controller } from './controller';
import { WorkQueue } from './framework';

/** Dependencies of the `token-secrets` controller. */
export interface TokenSecretsOptions {
  readonly client: Loopback;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Includes `kube-root-ca.crt`, whose CA bundle is copied into each Secret. */
  readonly keptObjects: readonly KeptObject[];
}

const WORKERS = 5;
const TYPE = 'kubernetes.io/service-account-token';
const ACCOUNT = 'kubernetes.io/service-account.name';
const ACCOUNT_UID = 'kubernetes.io/service-account.uid';
/** The maximum lifetime of a token: 136 years. */
const LIFETIME_SECONDS = 2 ** 32;

/** The `token-secrets` controller. */
export class TokenSecrets implements Controller {
  readonly #client: Loopback;
  readonly #authority: string;
  readonly #queue: WorkQueue;
  /** The account of each such Secret, both as `namespace/name`. */
  readonly #accounts = new Map<string, string>();

  constructor({ client, clock, logger, keptObjects }: TokenSecretsOptions) {
    this.#client = client;
    const certificates = keptObjects.find(
      ({ object }) => object.metadata.name === 'kube-root-ca.crt',
    );
    this.#authority = textAt(certificates?.object, 'data', 'ca.crt');
    const work = (key: string, signal: AbortSignal): Promise<void> => this.#fill(key, signal);
    this.#queue = new WorkQueue({ clock, logger, workers: WORKERS, work });
  }

  concerns({ group, resource }: ResourceDefinition): boolean {
    return group === '' && (resource === 'secrets' || resource === 'serviceaccounts');
  }

  changed({ resource }: ResourceDefinition, object: KubernetesObject): void {
    if (resource !== 'secrets' || object['type'] !== TYPE) return;
    const { namespace = '', name = '', annotations } = object.metadata;
    const key = `${namespace}/${name}`;
    this.#accounts.set(key, `${namespace}/${annotations?.[ACCOUNT] ?? ''}`);
    this.#queue.add(key);
  }

  deleted({ resource }: ResourceDefinition, { metadata }: KubernetesObject): void {
    const key = `${metadata.namespace ?? ''}/${metadata.name ?? ''}`;
    if (resource === 'secrets') this.#accounts.delete(key);
    else
      for (const [secret, account] of this.#accounts) if (account === key) this.#queue.add(secret);
  }

  /** Account deletions may have been missed while no watch was running. */
  listed(): void {
    for (const secret of this.#accounts.keys()) this.#queue.add(secret);
  }

  run(signal: AbortSignal): Promise<void> {
    return this.#queue.run(signal);
  }

  async #fill(key: string, signal: AbortSignal): Promise<void> {
    const [namespace = '', name = ''] = key.split('/');
    if (!this.#accounts.has(key)) return;
    const place = `/api/v1/namespaces/${namespace}`;
    const path = `${place}/secrets/${name}`;
    const secret = await this.#find(path, signal);
    if (secret === undefined) return;
    const { annotations = {}, uid, resourceVersion } = secret.metadata;
    const accountName = annotations[ACCOUNT] ?? '';
    const account = `${place}/serviceaccounts/${accountName}`;
    // An invalid name, such as `%78` or `../x`, must not reach the URL.
    const isValid = dnsSubdomainProblems(accountName).length === 0;
    const found = isValid ? await this.#find(account, signal) : undefined;
    const accountUid = found?.metadata.uid;
    const isOfAnother = (annotations[ACCOUNT_UID] ?? accountUid) !== accountUid;
    if (found === undefined || isOfAnother) {
      const body = { preconditions: { uid } };
      await this.#client.send({ method: 'DELETE', path, body, signal });
      return;
    }
    const given = objectAt(secret, 'data');
    const data = {
      ...(given['token'] === undefined
        ? { token: await this.#token(account, secret, signal) }
        : {}),
      ...(this.#authority === '' ? {} : { 'ca.crt': this.#authority }),
      namespace,
    };
    const isOtherCa = given['ca.crt'] !== Buffer.from(this.#authority).toString('base64');
    const missing = Object.entries(data).filter(
      ([field]) => given[field] === undefined || (field === 'ca.crt' && isOtherCa),
    );
    if (missing.length === 0 && annotations[ACCOUNT_UID] === accountUid) return;
    const body = {
      metadata: { resourceVersion, annotations: { [ACCOUNT_UID]: accountUid } },
      stringData: Object.fromEntries(missing),
    };
    await this.#client.send({ method: 'PATCH', path, body, signal });
  }

  /** Requests a token that becomes invalid once the Secret is deleted. */
  async #token(
    account: string,
    { metadata }: KubernetesObject,
    signal: AbortSignal,
  ): Promise<string> {
    const { name, uid } = metadata;
    const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name, uid };
    const body = { spec: { expirationSeconds: LIFETIME_SECONDS, boundObjectRef } };
    const path = `${account}/token`;
    return textAt(
      await this.#client.send({ method: 'POST', path, body, signal }),
      'status',
      'token',
    );
  }

  async #find(path: string, signal: AbortSignal): Promise<KubernetesObject | undefined> {
    try {
      return (await this.#client.send({ method: 'GET', path, signal })) as KubernetesObject;
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }
}
