/**
 * An API server over a durable store, whose version may have to be read from that store. Probes
 * need an answer while the store is down, so a server of the last known version, or else of the
 * default one, stands in until then. Requests whose answer depends on the version first wait for
 * the store, as long as a start takes, and then get 503 unless the version is known.
 */
import type { ApiServer } from '../../apiserver/api-server';
import {
  DEFAULT_KUBERNETES_VERSION,
  type FeatureSettings,
  type KubernetesVersion,
} from '../../apiserver/features';
import type { ApiHandler, ApiResponse } from '../../apiserver/machinery/api-handler';
import { encodeJson } from '../../apiserver/machinery/json';
import { serviceUnavailable } from '../../apiserver/machinery/status';
import { Condition } from '../../base/async/condition';
import { checkVersion } from './check-options';
import { readVersion, recordVersion, type VersionedStore } from '../../apiserver/stored-version';

/** Clients cache these answers, so they should not get those of another version. */
const VERSIONED_PATH = /^\/(version|apis?|openapi)(\/|$)/;
/** How long after the start requests wait for the store. */
const STORE_WAIT_MS = 3_000;

const UNKNOWN_VERSION: ApiResponse = {
  status: 503,
  headers: { 'content-type': 'application/json', 'retry-after': '1' },
  body: encodeJson(serviceUnavailable('the API server is waiting for its store', 1).status),
};

/** A local copy of the store's version. The store decides as soon as it responds. */
export interface LastVersion {
  readonly version: KubernetesVersion | undefined;
  save(version: KubernetesVersion): void;
}

/** The server, which `settle` may replace. */
export class VersionedApi {
  readonly #create: (features: FeatureSettings) => ApiServer;
  readonly #wanted: FeatureSettings;
  readonly #store: VersionedStore | undefined;
  readonly #last: LastVersion | undefined;
  readonly #settled = new Condition();
  readonly #waitEndsMs: number;
  #server: ApiServer;
  #isProvisional: boolean;

  /** Without a `store`, the data ends with the server and nothing is remembered. */
  constructor(
    create: (features: FeatureSettings) => ApiServer,
    { kubernetesVersion, featureGates }: FeatureSettings,
    store: VersionedStore | undefined,
    last?: LastVersion,
  ) {
    this.#create = create;
    this.#wanted = { kubernetesVersion, featureGates };
    this.#store = store;
    this.#last = last;
    this.#isProvisional = store !== undefined && kubernetesVersion === undefined;
    const standIn = { kubernetesVersion: last?.version, featureGates: {} };
    this.#server = create(this.#isProvisional ? standIn : this.#wanted);
    this.#waitEndsMs = (store?.clock.monotonicMs() ?? 0) + STORE_WAIT_MS;
  }

  get server(): ApiServer {
    return this.#server;
  }

  readonly handle: ApiHandler = (request) => {
    if (!this.#isProvisional || this.#store === undefined || !VERSIONED_PATH.test(request.path))
      return this.#server.handle(request);
    const { clock } = this.#store;
    const ms = Math.max(0, this.#waitEndsMs - clock.monotonicMs());
    return this.#settled
      .until(() => !this.#isProvisional, request.signal, { clock, ms })
      .then(() => {
        const isGuess = this.#isProvisional && this.#last?.version === undefined;
        return isGuess ? UNKNOWN_VERSION : this.#server.handle(request);
      });
  };

  /** Call before the server's start. Throws a `CommandError` if the version would move down. */
  async settle(): Promise<void> {
    if (this.#store === undefined) return;
    const stored = await readVersion(this.#store);
    const { featureGates } = this.#wanted;
    const { kubernetesVersion = stored.version } = this.#wanted;
    const version = checkVersion({ kubernetesVersion, featureGates });
    await recordVersion(this.#store, version, stored);
    this.#last?.save(version);
    const hasGates = Object.keys(featureGates ?? {}).length > 0;
    const isAsBuilt = !hasGates && version === (this.#last?.version ?? DEFAULT_KUBERNETES_VERSION);
    if (this.#isProvisional && !isAsBuilt) {
      const provisional = this.#server;
      this.#server = this.#create({ kubernetesVersion, featureGates });
      await provisional.close();
    }
    this.#isProvisional = false;
    this.#settled.notify();
  }
}
