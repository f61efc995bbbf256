/**
 * Asks the ValidatingAdmissionPolicies that are bound to a write, and refuses it, warns, or notes
 * it, as the binding says (K74). The texts are those of Kubernetes.
 */
import { valueForRules } from '../../crd/schema';
import { objectAt, textAt, textsAt, valueAt } from '../../machinery/fields';
import { requirementsOf } from '../../machinery/match-labels';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import { ApiError } from '../../machinery/status';
import type { Storage } from '../../storage';
import { askPolicy, isMatched, satisfies, type Failure, type MatchedWrite } from '../policy';
import type { AdmissionAttributes, AdmissionPlugin } from '../plugin';
import { find, findAll } from './lookup';
import { refusal } from './refusal';

/** Reads the objects of a kind, custom ones too; undefined if there is no such kind. */
export type ParameterReader = (
  kind: JsonObject,
  namespace: string,
) => Promise<readonly KubernetesObject[] | undefined>;

/** What the plugin reads. */
export interface AdmissionPoliciesParts {
  readonly policies: Pick<Storage, 'list'>;
  readonly bindings: Pick<Storage, 'list'>;
  readonly namespaces: Pick<Storage, 'get'>;
  readonly readParameters: ParameterReader;
}

const CODES: Readonly<Record<string, number>> = {
  Unauthorized: 401,
  Forbidden: 403,
  RequestEntityTooLarge: 413,
};

/** The ValidatingAdmissionPolicy plugin. */
export class AdmissionPolicies implements AdmissionPlugin {
  readonly name = 'ValidatingAdmissionPolicy';
  readonly #parts: AdmissionPoliciesParts;

  constructor(parts: AdmissionPoliciesParts) {
    this.#parts = parts;
  }

  async validate(attributes: AdmissionAttributes): Promise<void> {
    const policies = await findAll(this.#parts.policies);
    // Nobody locks out the one who has to mend a policy.
    if (policies.length === 0 || attributes.resource.group === 'admissionregistration.k8s.io')
      return;
    const bindings = await findAll(this.#parts.bindings);
    const { namespace } = attributes;
    const namespaceObject =
      namespace === '' ? undefined : await find(this.#parts.namespaces, namespace);
    const write: MatchedWrite = { ...attributes, namespaceObject };
    const denials: Error[] = [];
    for (const policy of policies) {
      if (!isMatched(objectAt(policy, 'spec', 'matchConstraints'), write)) continue;
      for (const binding of bindings) {
        if (textAt(binding, 'spec', 'policyName') !== policy.metadata.name) continue;
        if (!isMatched(objectAt(binding, 'spec', 'matchResources'), write)) continue;
        for (const failure of await this.#failures(policy, binding, write)) {
          const denial = actOn(failure, { policy, binding, write });
          if (denial !== undefined) denials.push(denial);
        }
      }
    }
    const [first] = denials;
    if (first !== undefined) throw first;
  }

  async #failures(
    policy: KubernetesObject,
    binding: KubernetesObject,
    write: MatchedWrite,
  ): Promise<readonly Failure[]> {
    const parameters = await this.#parameters(policy, binding, write.namespace);
    if (typeof parameters === 'string') {
      if (textAt(policy, 'spec', 'failurePolicy') === 'Ignore') return [];
      return [{ message: `failed to configure binding: ${parameters}`, reason: 'Invalid' }];
    }
    return parameters.flatMap((params) => {
      const { failures, notes } = askPolicy(policy, scopeOf(write, params));
      for (const [name, text] of notes) write.annotate(name, text);
      return failures;
    });
  }

  /** With what the policy is asked, once for each; or why that cannot be found. */
  async #parameters(
    policy: KubernetesObject,
    binding: KubernetesObject,
    namespace: string,
  ): Promise<readonly (KubernetesObject | null)[] | string> {
    const kind = valueAt(policy, 'spec', 'paramKind');
    const ref = objectAt(binding, 'spec', 'paramRef');
    if (kind === undefined || Object.keys(ref).length === 0) return [null];
    const place = textAt(ref, 'namespace') || namespace;
    const all = await this.#parts.readParameters(objectAt(policy, 'spec', 'paramKind'), place);
    if (all === undefined) return `failed to find resource referenced by paramKind`;
    const name = textAt(ref, 'name');
    const terms = requirementsOf(ref['selector']) ?? [];
    const found = all.filter((each) =>
      name === '' ? satisfies(each, terms) : each.metadata.name === name,
    );
    if (found.length > 0 || textAt(ref, 'parameterNotFoundAction') === 'Allow') return found;
    return 'no params found for policy binding with `Deny` parameterNotFoundAction';
  }
}

/** Does what the binding says about a failure; returns the refusal, if it is one. */
function actOn(
  { message, reason }: Failure,
  about: {
    readonly policy: KubernetesObject;
    readonly binding: KubernetesObject;
    readonly write: MatchedWrite;
  },
): Error | undefined {
  const { policy, binding, write } = about;
  const [name, bound] = [policy, binding].map(({ metadata }) => metadata.name ?? '');
  const actions = textsAt(binding, 'spec', 'validationActions');
  const which = `ValidatingAdmissionPolicy '${name ?? ''}' with binding '${bound ?? ''}'`;
  if (actions.includes('Warn')) write.warn(`Validation failed for ${which}: ${message}`);
  if (actions.includes('Audit')) {
    const failure = { message, policy: name, binding: bound, validationActions: actions };
    const annotation = 'validation.policy.admission.k8s.io/validation_failure';
    write.annotate(annotation, JSON.stringify([failure]));
  }
  if (!actions.includes('Deny')) return undefined;
  const text = `${which} denied request: ${message}`;
  const { status } = refusal(write, text);
  const details = { ...status.details, causes: [{ message: text }] };
  const code = CODES[reason] ?? 422;
  return new ApiError({ code, reason, message: status.message ?? text, details });
}

/** What expressions see of a write. */
function scopeOf(
  write: MatchedWrite,
  params: KubernetesObject | null,
): Parameters<typeof askPolicy>[1] {
  const { object, oldObject, resource, kind, user, namespaceObject } = write;
  const request: JsonObject = {
    ...{ kind: { ...kind }, resource: { ...resource }, subResource: write.subresource },
    ...{ requestKind: { ...kind }, requestResource: { ...resource } },
    requestSubResource: write.subresource,
    ...{ name: write.name, namespace: write.namespace, operation: write.operation.toUpperCase() },
    userInfo: { username: user.name, uid: user.uid, groups: user.groups, extra: { ...user.extra } },
    dryRun: write.isDryRun,
  };
  const seen = (value: Json | undefined): ReturnType<typeof valueForRules> =>
    valueForRules(value ?? null, undefined);
  return {
    ...{ object: seen(object), oldObject: seen(oldObject), request: seen(request) },
    ...{ params: seen(params), namespaceObject: seen(namespaceObject) },
  };
}
