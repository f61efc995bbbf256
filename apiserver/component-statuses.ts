/**
 * The deprecated `componentstatuses` list, which scripts still use. Kubernetes probes each
 * component on every read; keelson probes the store and reports the others as absent.
 */
import type { JsonObject, KubernetesObject } from './machinery/object';
import { encodeJson } from './machinery/json';
import { methodNotAllowed } from './machinery/status';
import type { ListRequest, Storage, StoredList, StoredObject } from './storage';

/** Components that keelson does not have; its controllers run in its API servers. */
const ABSENT = ['controller-manager', 'scheduler'];

/** A read-only storage. `storeProblem` returns the store's error, or undefined if it is healthy. */
export class ComponentStatuses implements Storage {
  readonly resource = { group: '', resource: 'componentstatuses' };
  readonly #storeProblem: () => Promise<string | undefined>;

  constructor(storeProblem: () => Promise<string | undefined>) {
    this.#storeProblem = storeProblem;
  }

  isReady(): boolean {
    return true;
  }

  whenReady(): Promise<void> {
    return Promise.resolve();
  }

  problem(): undefined {
    return undefined;
  }

  async get(path: string): Promise<StoredObject | undefined> {
    return (await this.#all()).find((each) => each.path === path);
  }

  async list({ scope, predicate }: ListRequest): Promise<StoredList> {
    const items = (await this.#all()).filter(
      ({ path, object }) =>
        (scope.name === undefined || scope.name === path) && predicate.matches(object),
    );
    return { continueToken: undefined, remainingItemCount: undefined, resourceVersion: '', items };
  }

  create(): Promise<never> {
    return Promise.reject(methodNotAllowed());
  }

  guaranteedUpdate(): Promise<never> {
    return Promise.reject(methodNotAllowed());
  }

  delete(): Promise<never> {
    return Promise.reject(methodNotAllowed());
  }

  deleteUndecodable(): Promise<boolean> {
    return Promise.resolve(false);
  }

  watch(): Promise<never> {
    return Promise.reject(methodNotAllowed());
  }

  async #all(): Promise<readonly StoredObject[]> {
    const problem = await this.#storeProblem();
    const store = problem === undefined ? healthy : unhealthy(problem);
    return [
      ...ABSENT.map((name) => component(name, unhealthy('not a part of keelson'))),
      component('etcd-0', store),
    ];
  }
}

const healthy: JsonObject = { type: 'Healthy', status: 'True', message: 'ok' };

function unhealthy(message: string): JsonObject {
  return { type: 'Healthy', status: 'False', message };
}

function component(name: string, condition: JsonObject): StoredObject {
  const object: KubernetesObject = {
    kind: 'ComponentStatus',
    apiVersion: 'v1',
    metadata: { name },
    conditions: [condition],
  };
  return { path: name, resourceVersion: '', object, json: encodeJson(object) };
}
