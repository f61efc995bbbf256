/**
 * The standards that a namespace's labels set for its pods (k8s: Pod Security Admission). `enforce`
 * rejects, while `warn` and `audit` only report. An invalid label counts as the strictest level for
 * `enforce`, and as no restriction for the other two.
 */
import { invalidField, type FieldError } from '../../machinery/field-error';

/** The levels, from the most permissive to the strictest. */
export const LEVELS = ['privileged', 'baseline', 'restricted'] as const;
/** The name of a Pod Security level. */
export type Level = (typeof LEVELS)[number];

/** A level as some version of Kubernetes defines it. */
export interface Standard {
  readonly level: Level;
  /** `latest` or `v1.N`. */
  readonly version: string;
}

/** A namespace's standard for each mode. */
export interface Policy {
  readonly enforce: Standard;
  readonly warn: Standard;
  readonly audit: Standard;
}

type Labels = Readonly<Record<string, string>>;

const PREFIX = 'pod-security.kubernetes.io/';
const LATEST = 'latest';
const NONE: Standard = { level: 'privileged', version: LATEST };

/** The modes, in the order of Kubernetes' messages. */
export const MODES = ['enforce', 'audit', 'warn'] as const;

/** Without labels or configured defaults, pods are unrestricted. */
export const OPEN: Policy = { enforce: NONE, warn: NONE, audit: NONE };

/** The policy, and the errors in the labels. */
export interface ReadPolicy {
  readonly policy: Policy;
  readonly errors: readonly FieldError[];
}

/** What is wrong with the version of a standard, if anything. */
export function versionProblem(version: string): string | undefined {
  return /^(latest|v1\.(\d|[1-9]\d+))$/.test(version) ? undefined : 'must be "latest" or "v1.x"';
}

/** Reads the labels of a namespace. `defaults` has what they do not set. */
export function policyOf(labels: Labels = {}, defaults: Policy = OPEN): ReadPolicy {
  if (!Object.keys(labels).some((name) => name.startsWith(PREFIX))) {
    return { policy: defaults, errors: [] };
  }
  const errors: FieldError[] = [];
  const read = (mode: keyof Policy): Standard => {
    const level = labels[PREFIX + mode] ?? defaults[mode].level;
    const version = labels[`${PREFIX}${mode}-version`] ?? defaults[mode].version;
    const problem = versionProblem(version);
    const refuse = (name: string, value: string, detail: string): void => {
      errors.push(invalidField(`metadata.labels[${PREFIX}${name}]`, value, detail));
    };
    if (!isKnown(level)) refuse(mode, level, `must be one of ${LEVELS.join(', ')}`);
    if (problem !== undefined) refuse(`${mode}-version`, version, problem);
    const fallback = mode === 'enforce' ? 'restricted' : 'privileged';
    return {
      level: isKnown(level) ? level : fallback,
      version: problem === undefined ? version : LATEST,
    };
  };
  const enforce = read('enforce');
  const audit = read('audit');
  const given = read('warn');
  const isEnforced = isKnown(labels[`${PREFIX}enforce`] ?? '') && isStricter(enforce, given);
  // `warn` defaults to the enforced level, so workloads whose pods would be rejected get a warning.
  const warn =
    labels[`${PREFIX}warn`] === undefined && isEnforced
      ? { ...given, level: enforce.level, ...versionOf(labels, enforce) }
      : given;
  return { policy: { enforce, warn, audit }, errors };
}

/** Whether the first standard has a stricter level than the second. */
export function isStricter(standard: Standard, other: Standard): boolean {
  return LEVELS.indexOf(standard.level) > LEVELS.indexOf(other.level);
}

/**
 * What an exemption makes void of a namespace's labels, as `enforce=baseline:latest, warn=...`.
 * Undefined if they restrict nothing, or only repeat the defaults.
 */
export function ignoredLabelsText(labels: Labels = {}, defaults: Policy): string | undefined {
  const { policy } = policyOf(labels, defaults);
  const effectOf = (standard: Standard): string =>
    standard.level === 'privileged' ? '' : standardName(standard);
  const restricting = MODES.filter((mode) => effectOf(policy[mode]) !== '');
  const isDefault = MODES.every((mode) => effectOf(policy[mode]) === effectOf(defaults[mode]));
  if (restricting.length === 0 || isDefault) return undefined;
  return restricting
    .filter((mode) => PREFIX + mode in labels || `${PREFIX}${mode}-version` in labels)
    .map((mode) => `${mode}=${standardName(policy[mode])}`)
    .join(', ');
}

function isKnown(level: string): level is Level {
  return (LEVELS as readonly string[]).includes(level);
}

function versionOf(labels: Labels, { version }: Standard): { readonly version?: string } {
  return labels[`${PREFIX}warn-version`] === undefined ? { version } : {};
}

/** `baseline:v1.30`, as messages have it. */
export function standardName({ level, version }: Standard): string {
  return `${level}:${version}`;
}
