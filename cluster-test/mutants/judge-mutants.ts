/** Bugs in the judge of `explore`. Each one either passes a wrong state, or fails a correct one. */
import { test, type Killer, type Mutant } from './mutant';

const JUDGE = test('testing/explore/judge');
const MODEL = test('testing/explore/model');

/** Makes mutants of one file of `testing/explore/model`. */
function mutantsOf(module: string, killer: Killer = JUDGE) {
  const file = `testing/explore/model/${module}.ts`;
  return (name: string, old: string, next: string): Mutant => ({
    name: `judge: ${name}`,
    rule: 'docs/kubernetes/explore.md',
    patches: [{ file, old, new: next }],
    killers: [killer],
  });
}

const normalize = mutantsOf('normalize');
const aliases = mutantsOf('aliases');
const fields = mutantsOf('fields');
const variations = mutantsOf('variations');
const operator = mutantsOf('operator-objects');

/** `--only=judge` selects them. */
export const JUDGE_MUTANTS: readonly Mutant[] = [
  normalize('a zone is ignored in any kind', `PLACEMENT.has(path)`, `/zone$|nodeName$/.test(path)`),
  normalize("a Pod's Node is compared", `  'Pod.spec.nodeName',\n`, ``),
  normalize('an empty map is absent', ` && EMPTY_IS_ABSENT.test(path)`, ``),
  normalize('an empty list is a value', `return value.length === 0;`, `return false;`),
  normalize("a condition's generation is compared", ` || NESTED_GENERATION.test(path)`, ``),
  normalize('any number may be a node port', `/port[^.]*$/i.test(path)`, `true`),
  normalize('keys with one alias keep their order', `sortedByText(entries)`, `entries`),
  aliases('a copied Node name is compared', `this.#hidesNodes ? '<node>' : node`, `node`),
  aliases('a Node that a step names is hidden', `this.#hidesNodes ? '<node>' : node`, `'<node>'`),
  aliases('a port that a step names is hidden', `!rules.given.has(port)`, `true`),
  aliases('a copied Pod IP is compared', `.replace(SIMULATED_ADDRESS, '<address>')`, ``),
  fields('a missing empty map is no difference', `if (keys.length === 0) return [field];`, ``),
  fields('one object matches two', `unpaired.splice(unpaired.indexOf(pair.actual), 1);`, ``),
  fields('ignore takes any prefix of a name', `($|[.[])`, ``),
  variations(
    'a random value may be missing',
    `expected !== undefined && actual !== undefined`,
    `true`,
  ),
  variations('an optional field is required', `samples.includes(undefined)`, `false`),
  variations(
    'random keys hide their whole map',
    `?.has(path.at(-1) ?? '') === false`,
    ` !== undefined`,
  ),
  mutantsOf('judge')(
    'what varies in one object is tolerated in its whole kind',
    `isIgnored(formatPath(field.path), scenarioIgnores)`,
    `isIgnored(formatPath(field.path), new Set([...variations.values()].flatMap((each) => each.paths)))`,
  ),
  mutantsOf('judge')(
    "a controller's replacements are counted",
    `!keys.some((key) => managed.has(key))`,
    `false`,
  ),
  operator("the operator's restarts are compared", `return isReplica &&`, `return false &&`),
  operator(
    'a Pod of another namespace is left out',
    `namespaceOf(each) === namespaceOf(object)`,
    `true`,
  ),
  mutantsOf('judge', MODEL)(
    'an extra object passes',
    `!wanted.includes(objects.length)`,
    `objects.length < Math.min(...wanted)`,
  ),
  mutantsOf('judge', MODEL)('a second creation passes', ` && actual[type] <= max`, ``),
];
