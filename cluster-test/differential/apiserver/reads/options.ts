/** The grammar of list and watch options, in combination. */
import type { Random } from '../../../../base/ports/random';
import { chance } from './draw';
import type { Read } from './subject';

type Parameters = Read['parameters'];

/** What the options may refer to. */
export interface OptionScope {
  readonly random: Random;
  /** Draws a revision that the servers have, as `$N` or `$now`. */
  readonly revision: () => string;
}

const FUTURE = '4000000000';
const ODD_VERSIONS = [
  '$default',
  '$0',
  '00',
  '-1',
  '+1',
  '1.0',
  'abc',
  ' 1',
  FUTURE,
  '18446744073709551616',
];
const ODD_MATCHES = ['exact', 'Newest', ''];
const ODD_INTEGERS = ['0', '-1', '+2', '02', '1.5', 'x', '', '9223372036854775808'];
const ODD_BOOLEANS = ['1', '0', 'False', 'no', ''];

function resourceVersion({ random, revision }: OptionScope): string {
  if (chance(random, 12)) return random.pick(ODD_VERSIONS);
  return chance(random, 55) ? revision() : random.pick(['0', '0', '']);
}

/** A token as a server would issue it, or with one fault. */
function continueToken({ random, revision }: OptionScope): string {
  if (chance(random, 10)) return random.pick(['', 'x', 'abc', '!!!!', 'e30=', 'ab\ncd', 'json:{}']);
  if (chance(random, 5)) return `json:${random.pick(['null', '[]', '7', '"a"', '{', 'x', '{}x'])}`;
  const odd = (usual: string, others: readonly string[]): string =>
    chance(random, 10) ? random.pick(others) : usual;
  const version = odd('"meta.k8s.io/v1"', ['"v1"', '""', 'null', '1']);
  const rv = odd(chance(random, 20) ? '-1' : revision(), ['0', '-2', '"5"', '1.5', 'null', FUTURE]);
  const start = odd(
    random.pick(['"a\\u0000"', '"a.b"', '"/a-b\\u0000"', '"one/a\\u0000"', '"z"']),
    ['""', '"/"', '"../a"', '"a/"', '"a//b"', '"./a"', '5', 'null'],
  );
  return `json:{"v":${version},"rv":${rv},"start":${start}}`;
}

function optional(random: Random, percent: number, name: string, draw: () => string): Parameters {
  return chance(random, percent) ? [[name, draw()]] : [];
}

function mostly(random: Random, usual: readonly string[], odd: readonly string[]): () => string {
  return () => random.pick(chance(random, 12) ? odd : usual);
}

/** The options of a list, including those that only a watch takes. */
export function listOptions(scope: OptionScope): Parameters {
  const { random } = scope;
  const hasToken = chance(random, 20);
  const version = optional(random, hasToken ? 25 : 70, 'resourceVersion', () =>
    resourceVersion(scope),
  );
  const match = mostly(random, ['Exact', 'NotOlderThan'], ODD_MATCHES);
  const flag = mostly(random, ['true', 'false'], ODD_BOOLEANS);
  return [
    ...version,
    ...optional(random, version.length > 0 ? 45 : 5, 'resourceVersionMatch', match),
    ...optional(
      random,
      65,
      'limit',
      mostly(random, ['1', '2', '3', '4', '8', '500'], ODD_INTEGERS),
    ),
    ...optional(random, hasToken ? 100 : 0, 'continue', () => continueToken(scope)),
    ...optional(random, 4, 'sendInitialEvents', flag),
    ...optional(random, 8, 'allowWatchBookmarks', flag),
    ...optional(random, 8, 'timeoutSeconds', mostly(random, ['30'], ODD_INTEGERS)),
    ...optional(random, 4, 'watch', () => random.pick(['false', '0', 'FALSE'])),
  ];
}

/** The options of a watch, including those that only a list takes. */
export function watchOptions(scope: OptionScope): Parameters {
  const { random } = scope;
  const flag = mostly(random, ['true', 'true', 'false'], ODD_BOOLEANS);
  const initial = optional(random, 45, 'sendInitialEvents', flag);
  const match = mostly(random, ['NotOlderThan'], ['Exact', ...ODD_MATCHES]);
  return [
    ['watch', mostly(random, ['true', '1'], ['yes', ''])()],
    ...optional(random, 75, 'resourceVersion', () => resourceVersion(scope)),
    ...initial,
    ...optional(random, initial.length > 0 ? 90 : 5, 'resourceVersionMatch', match),
    ...optional(random, 55, 'allowWatchBookmarks', flag),
    ...optional(random, 15, 'timeoutSeconds', mostly(random, ['1', '1', '3', '600'], ODD_INTEGERS)),
    ...optional(random, 10, 'limit', mostly(random, ['1', '2'], ODD_INTEGERS)),
    ...optional(random, 4, 'continue', () => continueToken(scope)),
  ];
}

/** The options of a valid watch that stays open, and starts at the present. */
export function liveOptions(random: Random): Parameters {
  const initial = optional(random, 50, 'sendInitialEvents', () => random.pick(['true', 'false']));
  return [
    ['watch', 'true'],
    ...optional(random, 70, 'resourceVersion', () => random.pick(['', '0', '$now', '$now'])),
    ...initial,
    ...optional(random, initial.length * 100, 'resourceVersionMatch', () => 'NotOlderThan'),
    ...optional(random, 50, 'allowWatchBookmarks', () => 'true'),
  ];
}
