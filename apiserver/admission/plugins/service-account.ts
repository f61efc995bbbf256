/**
 * Each new pod runs as a service account that exists (K74): `default` if it names none. A new
 * namespace gets that account a moment after itself, so a pod that is faster waits for it.
 */
import type { Clock } from '../../../base/ports/clock';
import { listAt, textAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { everything, type Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { isNewPod, withSpec } from './pods';
import { refusal } from './refusal';

/** What the plugin is made of. */
export interface ServiceAccountParts {
  readonly accounts: Pick<Storage, 'get' | 'watch'>;
  readonly clock: Clock;
}

const DEFAULT_NAME = 'default';
/** About as long as Kubernetes looks for it. */
const DEFAULT_WAIT_MS = 1_500;

/** The ServiceAccount plugin, without the volume that only a kubelet could fill. */
export class ServiceAccount implements AdmissionPlugin {
  readonly name = 'ServiceAccount';
  readonly resources = ['pods'];
  readonly #parts: ServiceAccountParts;

  constructor(parts: ServiceAccountParts) {
    this.#parts = parts;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object: pod, namespace } = attributes;
    if (pod === undefined || !isNewPod(attributes)) return pod;
    const given = textAt(pod, 'spec', 'serviceAccountName');
    // A mirror pod shows what a kubelet runs by itself: it gets nothing from here.
    if (pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined) {
      if (given === '') return pod;
      throw refusal(attributes, 'a mirror pod may not reference service accounts');
    }
    const name = given === '' ? DEFAULT_NAME : given;
    const account = await this.#find(namespace, name);
    if (account === undefined) {
      const text = `error looking up service account ${namespace}/${name}`;
      throw refusal(attributes, `${text}: serviceaccount ${JSON.stringify(name)} not found`);
    }
    const secrets = listAt(account, 'imagePullSecrets');
    const hasOwn = listAt(pod, 'spec', 'imagePullSecrets').length > 0;
    return withSpec(pod, {
      serviceAccount: name,
      serviceAccountName: name,
      ...(hasOwn || secrets.length === 0 ? {} : { imagePullSecrets: secrets }),
    });
  }

  async #find(namespace: string, name: string): Promise<KubernetesObject | undefined> {
    const { accounts } = this.#parts;
    const found = await find(accounts, `${namespace}/${name}`);
    return found === undefined && name === DEFAULT_NAME ? this.#appearing(namespace) : found;
  }

  async #appearing(namespace: string): Promise<KubernetesObject | undefined> {
    const { accounts, clock } = this.#parts;
    const waiting = new AbortController();
    const cancel = clock.after(DEFAULT_WAIT_MS, () => waiting.abort());
    try {
      const events = await accounts.watch({
        scope: { namespace, name: DEFAULT_NAME },
        start: { kind: 'initialState', freshness: { kind: 'any' } },
        predicate: everything,
        bookmarks: false,
        initialEventsEnd: false,
        signal: waiting.signal,
      });
      for await (const event of events) if (event.kind === 'added') return event.object.object;
      return undefined;
    } finally {
      cancel();
      waiting.abort();
    }
  }
}
