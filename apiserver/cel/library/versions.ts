/** Semantic versions (k8s: apiserver/pkg/cel/library/semverlib.go; semver.org, 2.0.0). */
import { EvaluationError, type Library, type SemanticVersion } from '../values';

/** Limited to the digits of 64 bits, also in a prerelease, because parsing a bigint is slow. */
const number = '(0|[1-9]\\d{0,19})';
/** A part of a prerelease is a number without leading zeros, or has a letter or a dash. */
const part = '(?:0|[1-9]\\d{0,19}|\\d*[-a-zA-Z][-0-9a-zA-Z]*)';
const pattern = new RegExp(
  `^${number}\\.${number}\\.${number}(?:-(${part}(?:\\.${part})*))?(?:\\+[-0-9a-zA-Z]+(?:\\.[-0-9a-zA-Z]+)*)?$`,
);

function parseVersion(text: string, isNormalized = false): SemanticVersion | undefined {
  const match = pattern.exec(isNormalized ? normalized(text) : text);
  if (match === null) return undefined;
  const [, major = '', minor = '', patch = '', prerelease] = match;
  const parts = [major, minor, patch, ...(prerelease?.split('.') ?? [])];
  if (parts.some((each) => /^\d+$/.test(each) && BigInt(each) >= 2n ** 64n)) return undefined;
  // Build metadata does not distinguish versions.
  const [shown = ''] = match[0].split('+');
  return {
    kind: 'semver',
    text: shown,
    numbers: [BigInt(major), BigInt(minor), BigInt(patch)],
    prerelease: prerelease?.split('.') ?? [],
  };
}

/** `v1.02` becomes `1.2.0`. A short version cannot have a prerelease or build suffix. */
function normalized(text: string): string {
  const [major = '', minor = '0', ...patch] = text.replace(/^v/, '').split('.');
  const parts = [major, minor, patch.length === 0 ? '0' : patch.join('.')];
  return parts
    .map((each) => (/^\D./.test(each) ? `0${each}` : each.replace(/^0+(?=\d)/, '')))
    .join('.');
}

function versionOf(text: string, isNormalized?: boolean): SemanticVersion {
  const version = parseVersion(text, isNormalized);
  if (version !== undefined) return version;
  throw new EvaluationError(`semver: invalid: ${JSON.stringify(text)}`);
}

function isVersion(text: string, isNormalized?: boolean): boolean {
  return parseVersion(text, isNormalized) !== undefined;
}

function compareVersions(a: SemanticVersion, b: SemanticVersion): bigint {
  for (const [i, each] of a.numbers.entries()) {
    const other = b.numbers[i] ?? 0n;
    if (each !== other) return each < other ? -1n : 1n;
  }
  if (a.prerelease.length === 0 || b.prerelease.length === 0) {
    // A release sorts after its prereleases.
    return BigInt(Math.sign(b.prerelease.length - a.prerelease.length));
  }
  for (const [i, each] of a.prerelease.entries()) {
    const order = compareParts(each, b.prerelease[i]);
    if (order !== 0n) return order;
  }
  return a.prerelease.length < b.prerelease.length ? -1n : 0n;
}

/** Numeric identifiers sort first, and numerically. */
function compareParts(a: string, b: string | undefined): bigint {
  if (a === b) return 0n;
  if (b === undefined) return 1n;
  const [isNumber, isOtherNumber] = [a, b].map((each) => /^\d+$/.test(each));
  if (isNumber !== isOtherNumber) return isNumber === true ? -1n : 1n;
  const isLess = isNumber === true ? BigInt(a) < BigInt(b) : a < b;
  return isLess ? -1n : 1n;
}

/** `semver`, `isSemver` and the methods of a version. */
export const versionFunctions: Library = {
  'semver(string): semver': versionOf,
  'semver(string, bool): semver': versionOf,
  'isSemver(string): bool': isVersion,
  'isSemver(string, bool): bool': isVersion,
  'semver.major(): int': ({ numbers: [major] }: SemanticVersion) => BigInt.asIntN(64, major),
  'semver.minor(): int': ({ numbers: [, minor] }: SemanticVersion) => BigInt.asIntN(64, minor),
  'semver.patch(): int': ({ numbers: [, , patch] }: SemanticVersion) => BigInt.asIntN(64, patch),
  'semver.compareTo(semver): int': compareVersions,
  'semver.isLessThan(semver): bool': (a: SemanticVersion, b: SemanticVersion) =>
    compareVersions(a, b) < 0n,
  'semver.isGreaterThan(semver): bool': (a: SemanticVersion, b: SemanticVersion) =>
    compareVersions(a, b) > 0n,
};
