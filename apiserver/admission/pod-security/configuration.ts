/**
 * Reads Kubernetes' PodSecurityConfiguration:
 *
 *   apiVersion: pod-security.admission.config.k8s.io/v1
 *   kind: PodSecurityConfiguration
 *   defaults: { enforce: baseline, enforce-version: latest, warn: restricted }
 *   exemptions: { namespaces: [kube-system], usernames: [], runtimeClasses: [] }
 */
import { typedFields, type ConfigField, type ConfigType } from '../../machinery/config-field';
import { duplicateField, invalidField } from '../../machinery/field-error';
import { dnsLabelProblems, dnsSubdomainProblems } from '../../machinery/name-validation';
import { LEVELS, MODES, OPEN, versionProblem, type Policy, type Standard } from './policy';

/** The standards of namespaces without labels, and what is never checked. */
export interface PodSecurityConfiguration {
  readonly defaults: Policy;
  readonly exemptions: Readonly<
    Record<'namespaces' | 'usernames' | 'runtimeClasses', ReadonlySet<string>>
  >;
}

/** Only labels restrict pods. */
export const UNCONFIGURED: PodSecurityConfiguration = {
  defaults: OPEN,
  exemptions: { namespaces: new Set(), usernames: new Set(), runtimeClasses: new Set() },
};

const typeOf = (version: string): ConfigType => ({
  apiVersion: `pod-security.admission.config.k8s.io/${version}`,
  kind: 'PodSecurityConfiguration',
});

/** Throws a `ConfigError`. */
export function podSecurityOf(document: ConfigField): PodSecurityConfiguration {
  const types = [typeOf('v1'), typeOf('v1beta1'), typeOf('v1alpha1')] as const;
  const fields = typedFields(document, types, 'defaults', 'exemptions');
  const defaults = fields.defaults.fields(
    ...MODES.flatMap((mode) => [mode, `${mode}-version` as const]),
  );
  const exempt = fields.exemptions.fields('namespaces', 'usernames', 'runtimeClasses');
  return {
    defaults: {
      enforce: standardOf(defaults.enforce, defaults['enforce-version']),
      audit: standardOf(defaults.audit, defaults['audit-version']),
      warn: standardOf(defaults.warn, defaults['warn-version']),
    },
    exemptions: {
      namespaces: namesOf(exempt.namespaces, dnsLabelProblems),
      usernames: namesOf(exempt.usernames, () => []),
      runtimeClasses: namesOf(exempt.runtimeClasses, dnsSubdomainProblems),
    },
  };
}

function standardOf(level: ConfigField, version: ConfigField): Standard {
  const text = version.optionalText() || OPEN.enforce.version;
  const problem = versionProblem(text);
  if (problem !== undefined) version.refuse(invalidField(version.path, text, problem));
  return {
    level: level.optionalText() === '' ? OPEN.enforce.level : level.choice(LEVELS),
    version: text,
  };
}

function namesOf(
  list: ConfigField,
  problemsOf: (name: string) => readonly string[],
): ReadonlySet<string> {
  const names = new Set<string>();
  for (const item of list.items()) {
    const name = item.text();
    const [problem] = problemsOf(name);
    if (problem !== undefined) item.refuse(invalidField(item.path, name, problem));
    if (names.has(name)) item.refuse(duplicateField(item.path, name));
    names.add(name);
  }
  return names;
}
