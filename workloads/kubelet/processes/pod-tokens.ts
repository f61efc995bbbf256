/** The service account tokens of one Pod. Each is bound to it, and so ends with it. */
import type { Clock } from '../../../base/ports/clock';
import {
  collectionPath,
  SERVICE_ACCOUNTS,
  type Client,
  type Pod,
  type ServiceAccountTokenProjection,
} from '../../../apiserver/controllers';
import { textAt } from '../../../apiserver/machinery/fields';

/** Marks the token that is mounted automatically. */
const AUTOMOUNT_SECONDS = 3607;
/**
 * Kubernetes extends that token to a year. Here it outlasts every advance of the clock: client-go
 * reads the file once a minute, and an operator would lose its leader election before then.
 */
const EXTENDED_SECONDS = 2 ** 32;
/** k8s: a token is renewed after 80% of its lifetime, or after a day. */
const RENEWAL_SHARE = 0.8;
const RENEWAL_MS_MAX = 24 * 3_600_000;

/** Requests tokens, and renews them when asked after they are due. */
export class PodTokens {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #tokens = new Map<string, { readonly token: string; readonly renewMs: number }>();

  /** `clock` is the cluster's. */
  constructor({ client, clock }: { readonly client: Client; readonly clock: Clock }) {
    this.#client = client;
    this.#clock = clock;
  }

  /** When the first token is due, in wall time; `Infinity` if none ever is. */
  get renewMs(): number {
    return Math.min(...[...this.#tokens.values()].map(({ renewMs }) => renewMs));
  }

  /** The token that {@link refresh} obtained. */
  readonly tokenOf = (projection: ServiceAccountTokenProjection): string =>
    this.#tokens.get(idOf(projection))?.token ?? '';

  async refresh({ metadata, spec }: Pod, projection: ServiceAccountTokenProjection): Promise<void> {
    const nowMs = this.#clock.wallMs();
    if (nowMs < (this.#tokens.get(idOf(projection))?.renewMs ?? -Infinity)) return;
    const { audience = '', expirationSeconds = AUTOMOUNT_SECONDS } = projection;
    const isExtended = audience === '' && expirationSeconds === AUTOMOUNT_SECONDS;
    const request = {
      audiences: audience === '' ? [] : [audience],
      expirationSeconds: isExtended ? EXTENDED_SECONDS : expirationSeconds,
      boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: metadata.name, uid: metadata.uid },
    };
    const accounts = collectionPath(SERVICE_ACCOUNTS, metadata.namespace);
    const path = `${accounts}/${spec.serviceAccountName ?? 'default'}/token`;
    const response = await this.#client.send({ method: 'POST', path, body: { spec: request } });
    const afterMs = Math.min(expirationSeconds * 1000 * RENEWAL_SHARE, RENEWAL_MS_MAX);
    this.#tokens.set(idOf(projection), {
      token: textAt(response, 'status', 'token'),
      renewMs: isExtended ? Infinity : nowMs + afterMs,
    });
  }
}

function idOf({ audience = '', expirationSeconds }: ServiceAccountTokenProjection): string {
  return `${expirationSeconds ?? ''} ${audience}`;
}
