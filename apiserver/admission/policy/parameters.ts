/** Resolves the `paramKind` of a policy and the `paramRef` of its bindings. */
import { objectAt, textAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { isApiError } from '../../machinery/status';
import { selects } from '../dynamic/matching';
import type { AdmissionRequest } from '../dynamic/request';

/** A `paramKind` that is served. */
export interface ParameterSource {
  readonly paramKind: JsonObject;
  readonly isNamespaced: boolean;
}

type Found = readonly KubernetesObject[] | Error;

/** The parameters of one write. Bindings with the same reference share a read. */
export class Parameters {
  readonly #request: AdmissionRequest;
  readonly #found = new Map<string, Found>();

  constructor(request: AdmissionRequest) {
    this.#request = request;
  }

  /** Undefined for a policy without parameters. */
  sourceOf(policy: KubernetesObject): ParameterSource | Error | undefined {
    const paramKind = objectAt(policy, 'spec', 'paramKind');
    if (Object.keys(paramKind).length === 0) return undefined;
    const { parts } = this.#request;
    const apiVersion = textAt(paramKind, 'apiVersion');
    const kind = textAt(paramKind, 'kind');
    const resource = parts.resourceOfKind(apiVersion, kind);
    if (resource !== undefined && parts.isKindServed?.(paramKind) !== false) {
      return { paramKind, isNamespaced: resource.isNamespaced };
    }
    const shown = `${apiVersion.includes('/') ? '' : '/'}${apiVersion}, Kind=${kind}`;
    return new Error(`failed to find resource referenced by paramKind: '${shown}'`);
  }

  /** The value of `params` in each evaluation of a binding. */
  async of(
    binding: KubernetesObject,
    source: ParameterSource | undefined,
  ): Promise<readonly (KubernetesObject | undefined)[] | Error> {
    const reference = objectAt(binding, 'spec', 'paramRef');
    if (source === undefined || Object.keys(reference).length === 0) return [undefined];
    const key = JSON.stringify([source.paramKind, reference]);
    const found = this.#found.get(key) ?? (await this.#find(source, reference));
    this.#found.set(key, found);
    return found;
  }

  async #find({ paramKind, isNamespaced }: ParameterSource, reference: JsonObject): Promise<Found> {
    if (!isNamespaced && textAt(reference, 'namespace') !== '') {
      return new Error('paramRef.namespace must not be provided for a cluster-scoped `paramKind`');
    }
    const namespace = textAt(reference, 'namespace') || this.#request.namespace;
    if (isNamespaced && namespace === '') {
      return new Error(
        'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources',
      );
    }
    const name = textAt(reference, 'name');
    const { selector } = reference;
    let read: readonly KubernetesObject[] | undefined;
    try {
      read = await this.#request.parts.readParameters(paramKind, namespace, { name, selector });
    } catch (error) {
      if (isApiError(error)) return error;
      throw error;
    }
    const found = (read ?? []).filter((each) =>
      name === '' ? selects(selector, each) : each.metadata.name === name,
    );
    if (found.length > 0 || reference['parameterNotFoundAction'] === 'Allow') return found;
    return new Error('no params found for policy binding with `Deny` parameterNotFoundAction');
  }
}
