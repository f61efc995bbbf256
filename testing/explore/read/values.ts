/** Reads the values that several fields of a scenario share. */
import { ConfigError, type ConfigField } from '../../../apiserver/machinery/config-field';
import { isJsonArray } from '../../../apiserver/machinery/json';

/** Throws a `ConfigError` about the field. */
export function reject({ path }: ConfigField, problem: string): never {
  throw new ConfigError(`${path}: ${problem}`, path);
}

/** The items of a list, or a single value as the only item. */
export function oneOrMore(field: ConfigField): readonly ConfigField[] {
  return field.value === undefined || isJsonArray(field.value) ? field.items() : [field];
}
