/** Reads `ignore`. An entry that matches nothing would silently leave its noise in the search. */
import type { ConfigField } from '../../../apiserver/machinery/config-field';
import { plainPath } from '../model/fields';
import { objectOf, type Recording } from '../model/recording';
import type { Scenario } from '../model/scenario';
import { kindsDefinedBy, type Kinds } from './kinds';
import { oneOrMore, reject, type Source } from './values';

/** Each entry becomes a kind and a path, as a report writes them. */
export function ignoreOf(
  field: ConfigField,
  { kinds, locate }: Source,
): Pick<Scenario, 'ignore' | 'unknownKinds'> {
  const entries = oneOrMore(field).map((item) => ({ item, ...entryOf(item, kinds) }));
  return {
    ignore: new Set(entries.map(({ kind, path }) => kind + path)),
    unknownKinds: entries
      .filter(({ isKnown }) => !isKnown)
      .map(({ kind, item }) => ({ kind, location: locate(item.path) })),
  };
}

function entryOf(
  item: ConfigField,
  kinds: Kinds,
): { kind: string; path: string; isKnown: boolean } {
  const text = item.text().trim();
  const [whole] = kinds.find(text);
  const [, name = '', written = ''] = /^(\w+)(\.\S+)?$/.exec(text) ?? [];
  const found = name === '' ? [] : kinds.find(name);
  if (found.length === 0 && !/^[A-Z]/.test(name)) {
    reject(item, `"${text}" is no kind or field of one, such as Pod or Site.status.lastSync`);
  }
  const kind = found.find((each) => each.kind === name)?.kind ?? found[0]?.kind ?? name;
  const path = plainPath(written);
  const problem = kinds.whyNoField(found, path);
  if (problem === undefined) return { kind, path, isKnown: found.length > 0 };
  // `deployments.apps` is a kind with its group.
  return whole === undefined ? reject(item, problem) : { kind, path: '', isKnown: true };
}

/** One line for each ignored kind that not even a clean run has installed. */
export function unknownKindProblems(scenario: Scenario, run: Recording): readonly string[] {
  if (scenario.ignore.has('CustomResourceDefinition')) return [];
  const installed = run.changes.map(objectOf).flatMap(kindsDefinedBy);
  return scenario.unknownKinds
    .filter(({ kind }) => !installed.some((each) => each.kind === kind))
    .map(({ kind, location }) => `Invalid scenario ${location}: ignore: there is no kind ${kind}`);
}
