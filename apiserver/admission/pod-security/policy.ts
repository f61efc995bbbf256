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

const PREFIX = 'pod-security.kubernetes.io/';
const LATEST = 'latest';
const NONE: Standard = { level: 'privileged', version: LATEST };

/** Without labels, pods are unrestricted. */
const OPEN: Policy = { enforce: NONE, warn: NONE, audit: NONE };

/** The policy, and the errors in the labels. */
export interface ReadPolicy {
  readonly policy: Policy;
  readonly errors: readonly FieldError[];
}

/** Reads the labels of a namespace. */
export function policyOf(labels: Readonly<Record<string, string>> = {}): ReadPolicy {
  if (!Object.keys(labels).some((name) => name.startsWith(PREFIX))) {
    return { policy: OPEN, errors: [] };
  }
  const errors: FieldError[] = [];
  const read = (mode: keyof Policy): Standard => {
    const level = labels[PREFIX + mode];
    const version = labels[`${PREFIX}${mode}-version`];
    const isLevel = level === undefined || isKnown(level);
    const isVersion = version === undefined || /^(latest|v1\.(\d|[1-9]\d+))$/.test(version);
    const refuse = (name: string, value: string, detail: string): void => {
      errors.push(invalidField(`metadata.labels[${PREFIX}${name}]`, value, detail));
    };
    if (!isLevel) refuse(mode, level, `must be one of ${LEVELS.join(', ')}`);
    if (!isVersion) refuse(`${mode}-version`, version, 'must be "latest" or "v1.x"');
    const fallback = mode === 'enforce' ? 'restricted' : 'privileged';
    return {
      level: isLevel ? (level ?? NONE.level) : fallback,
      version: isVersion ? (version ?? LATEST) : LATEST,
    };
  };
  const enforce = read('enforce');
  const audit = read('audit');
  const given = read('warn');
  const isEnforced = isKnown(labels[`${PREFIX}enforce`] ?? '') && enforce.level !== 'privileged';
  // `warn` defaults to the enforced level, so workloads whose pods would be rejected get a warning.
  const warn =
    labels[`${PREFIX}warn`] === undefined && isEnforced
      ? { ...given, level: enforce.level, ...versionOf(labels, enforce) }
      : given;
  return { policy: { enforce, warn, audit }, errors };
}

function isKnown(level: string): level is Level {
  return (LEVELS as readonly string[]).includes(level);
}

function versionOf(
  labels: Readonly<Record<string, string>>,
  { version }: Standard,
): { readonly version?: string } {
  return labels[`${PREFIX}warn-version`] === undefined ? { version } : {};
}

/** `baseline:v1.30`, as messages have it. */
export function standardName({ level, version }: Standard): string {
  return `${level}:${version}`;
}
