/** Puts one mistake into a valid file: an unknown, repeated or miswritten field in any map. */
import { fieldPath } from '../../../../base/encoding/json-parser';
import { isJsonArray, isJsonObject } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { CONFIG_FILES, type ConfigFile, type Verdict } from './files';

/** A file's text, and what kube-apiserver does with it. */
export interface ConfigCase extends Pick<ConfigFile, 'flag' | 'otherFlags'> {
  readonly title: string;
  readonly text: string;
  readonly verdict: Verdict;
  /** What a warning must name. Absent if the file has no mistake. */
  readonly named?: string;
}

type Path = readonly (string | number)[];

/** Lets an object hold a key twice, until it is written. */
const AGAIN = 'AGAIN:';

/** Every case, of every kind of file. */
export function configCases(): readonly ConfigCase[] {
  return [
    ...CONFIG_FILES.flatMap(casesOf),
    ...CONFIG_FILES.flatMap(mergeCasesOf),
    ...CONFIG_FILES.flatMap(identityCasesOf),
    ...TOKEN_CASES,
  ];
}

function* mapsOf(value: Json, path: Path): Generator<readonly [Path, JsonObject]> {
  if (isJsonArray(value)) {
    for (const [index, item] of value.entries()) yield* mapsOf(item, [...path, index]);
  } else if (isJsonObject(value)) {
    yield [path, value];
    for (const [name, item] of Object.entries(value)) yield* mapsOf(item ?? null, [...path, name]);
  }
}

/** The comment makes it YAML, where a text that begins with a brace is read as JSON. */
function textOf(content: JsonObject, map?: JsonObject, replacement?: JsonObject): string {
  const json = JSON.stringify(
    content,
    (_, value: Json) => (value === map ? replacement : value),
    1,
  );
  return `# YAML\n${json.replace(AGAIN, '')}\n`;
}

function casesOf(file: ConfigFile): readonly ConfigCase[] {
  const { content, required } = file;
  const cases: ConfigCase[] = [
    { ...file, title: 'no mistake', text: textOf(content), verdict: 'silent' },
  ];
  for (const [path, map] of mapsOf(content, [])) {
    const add = (what: string, name: string, changed: JsonObject, verdict = file.verdict): void => {
      const named = fieldPath([...path, name]);
      const text = textOf(content, map, changed);
      cases.push({ ...file, title: `${what} ${named}`, text, verdict, named });
    };
    add('unknown', 'owner', { ...map, owner: 'platform' });
    for (const [index, [name, value]] of Object.entries(map).entries()) {
      if (index === 0) add('repeated', name, { ...map, [AGAIN + name]: value });
      const wrong = name.replace(/^./, (first) => first.toUpperCase());
      const renamed = Object.entries(map).map(([key, item]) => [key === name ? wrong : key, item]);
      const verdict = required?.test(fieldPath([...path, name])) ? 'fails' : file.verdict;
      add('wrong case', wrong, Object.fromEntries(renamed) as JsonObject, verdict);
    }
  }
  return cases;
}

/** Kubernetes counts a key that a merge sets as well as repeated. */
function mergeCasesOf(file: ConfigFile): readonly ConfigCase[] {
  const { kind, ...others } = file.content;
  const own = `kind: ${JSON.stringify(kind)}`;
  const textWith = (entries: string): string => textOf(others).replace('{', `{ ${entries},`);
  const mistakes = {
    'overridden merge': `<<: { kind: Other }, ${own}`,
    'overriding merge': `kind: Other, <<: { ${own} }`,
    'overlapping merges': `<<: [{ ${own} }, { kind: Other }]`,
  };
  return [
    { ...file, title: 'plain merge', text: textWith(`<<: { ${own} }`), verdict: 'silent' },
    ...Object.entries(mistakes).map(([title, entries]) => ({
      ...file,
      title,
      text: textWith(entries),
      named: 'kind',
    })),
  ];
}

/** The encryption provider `identity` takes only an empty map. */
function identityCasesOf(file: ConfigFile): readonly ConfigCase[] {
  if (file.flag !== 'encryption-provider-config') return [];
  return ['null', 'true', '""', '[]', '{ keys: null }'].map((value) => ({
    ...file,
    title: `identity: ${value}`,
    text: textOf(file.content).replace('"identity": {}', `"identity": ${value}`),
  }));
}

const TOKEN_CASES: readonly ConfigCase[] = (
  [
    ['no mistake', 'a,alice,1,"x,y"\n', 'silent', undefined],
    ['fifth column', 'a,alice,1,x,y\n', 'silent', 'line 1'],
    ['repeated token', 'a,alice,1\na,bob,2\n', 'warns', 'line 2'],
    ['empty token', 'a,alice,1\n,bob,2\n', 'warns', 'line 2'],
    ['two columns', 'a,alice\n', 'fails', 'line 1'],
  ] as const
).map(([title, text, verdict, named]) => ({
  flag: 'token-auth-file',
  title,
  text,
  verdict,
  ...(named && { named }),
}));
