/** Decides whether a misspelled resource in an EncryptionConfiguration stops the start. */
import { ConfigError, type Warn } from '../machinery/config-field';
import { misspellingOf, type Builtin } from './encrypted-resources';
import { formsOf } from './encryption';
import type { EncryptionRule, StoredForm } from './encryption-config';

const KEEP_PROVIDER =
  'If objects of that resource exist, also list the provider that they were stored with, ' +
  'which is "identity: {}" for plain text';

/**
 * Throws a `ConfigError` for a name that matches nothing, if what it stands for would be written
 * in plain text although its entry encrypts. It warns of any other name that matches nothing.
 */
export function checkSpelling(
  rules: readonly EncryptionRule[],
  builtins: readonly Builtin[],
  warn?: Warn,
): void {
  const problems = new Set<string>();
  for (const { resources, forms } of rules) {
    for (const name of resources) {
      const found = misspellingOf(name, builtins);
      if (found === undefined) continue;
      if (encrypts(forms) && found.meant.some((each) => !encrypts(formsOf(rules, each)))) {
        throw new ConfigError(`${found.problem} ${KEEP_PROVIDER}`);
      }
      problems.add(found.problem);
    }
  }
  for (const problem of problems) warn?.(problem);
}

function encrypts([first]: readonly StoredForm[] = []): boolean {
  return first !== undefined && first.kind !== 'identity';
}
