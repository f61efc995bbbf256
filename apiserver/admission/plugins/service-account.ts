/**
 * Requires each new pod's service account to exist (K74); it is `default` if the pod names none.
 * That account is created shortly after its namespace, so a pod that arrives earlier waits for it.
 */
import type { Clock } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { listAt, textAt, valueAt } from '../../machinery/fields';
import type { KubernetesObject } from '../../machinery/object';
import { everything, type Storage } from '../../storage';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find } from './lookup';
import { mirrorPodProblem, unlistedSecretProblem } from './pod-secrets';
import { isNewPod, withSpec } from './pods';
import { refusal } from './refusal';
import { withTokenVolume } from './token-volume';

/** The account storage, clock and randomness that the plugin uses. */
export interface ServiceAccountParts {
  readonly accounts: Pick<Storage, 'get' | 'watch'>;
  readonly clock: Clock;
  readonly random: Random;
  /** Whether an account's list also covers the Secrets of projections and of storage drivers. */
  readonly checksEveryUse?: boolean;
}

const DEFAULT_NAME = 'default';
/** About as long as Kubernetes retries the lookup. */
const DEFAULT_WAIT_MS = 1_500;

export class ServiceAccount implements AdmissionPlugin {
  readonly name = 'ServiceAccount';
  readonly resources = ['pods'];
  readonly #parts: ServiceAccountParts;

  constructor(parts: ServiceAccountParts) {
    this.#parts = parts;
  }

  async mutate(attributes: AdmissionAttributes): Promise<KubernetesObject | undefined> {
    const { object: pod } = attributes;
    if (pod === undefined || !isNewPod(attributes)) return pod;
    // A mirror pod represents a kubelet's static pod, so it is not mutated.
    if (pod.metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined) {
      rejectFor(attributes, mirrorPodProblem(pod));
      return pod;
    }
    const account = await this.#accountOf(attributes);
    rejectFor(attributes, unlistedSecretProblem(pod, account, this.#parts));
    const secrets = listAt(account, 'imagePullSecrets');
    const hasOwn = listAt(pod, 'spec', 'imagePullSecrets').length > 0;
    const completed = withSpec(pod, {
      serviceAccount: account.metadata.name,
      serviceAccountName: account.metadata.name,
      ...(hasOwn || secrets.length === 0 ? {} : { imagePullSecrets: secrets }),
    });
    const automount =
      valueAt(pod, 'spec', 'automountServiceAccountToken') ??
      valueAt(account, 'automountServiceAccountToken');
    return automount === false ? completed : withTokenVolume(completed, this.#parts.random);
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    if (attributes.subresource !== 'ephemeralcontainers') return;
    const ephemeralContainers = listAt(attributes.object, 'spec', 'ephemeralContainers');
    const added = { metadata: {}, spec: { ephemeralContainers } };
    rejectFor(
      attributes,
      unlistedSecretProblem(added, await this.#accountOf(attributes), this.#parts),
    );
  }

  async #accountOf(attributes: AdmissionAttributes): Promise<KubernetesObject> {
    const { object: pod, namespace } = attributes;
    const name = textAt(pod, 'spec', 'serviceAccountName') || DEFAULT_NAME;
    let account = await find(this.#parts.accounts, `${namespace}/${name}`);
    if (name === DEFAULT_NAME) account ??= await this.#appearing(namespace);
    if (account !== undefined) return account;
    const text = `error looking up service account ${namespace}/${name}`;
    throw refusal(attributes, `${text}: serviceaccount ${JSON.stringify(name)} not found`);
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

function rejectFor(attributes: AdmissionAttributes, problem: string | undefined): void {
  if (problem !== undefined) throw refusal(attributes, problem);
}
