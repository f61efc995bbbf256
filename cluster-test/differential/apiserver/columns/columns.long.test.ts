/** Generated printer columns give the tables that kube-apiserver gives. */
import t from 'tap';
import { parseJsonPath } from '../../../../apiserver/crd/schema/json-path';
import { JsonNumber, type Json } from '../../../../apiserver/machinery/object';
import { isLongRun } from '../../../../base/test-support/run-size';
import { startKeelson } from '../servers/keelson';
import { findReference, startReference } from '../servers/reference';
import type { Server } from '../servers/server';
import { generatePaths, mayVisitMap, NARROW_SPECS, WIDE_SPECS } from './paths';

t.setTimeout(600_000);

const SEED = process.env['KEELSON_SEEDS'] ?? 'test';
const PATHS = isLongRun ? 20_000 : 3_000;
/** Each needs a version of its own, because the columns after it are dropped. */
const INVALID_PATHS = isLongRun ? 600 : 40;
const VERSIONS_PER_DEFINITION = 20;
const COLUMNS_PER_VERSION = 2_000;

const SPECS = [...NARROW_SPECS, ...WIDE_SPECS];
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

interface Column {
  readonly type: string;
  readonly jsonPath: string;
}

/** For each column, its cells by spec, or undefined if the table lacks it. */
type Cells = readonly (readonly (Json | undefined)[] | undefined)[];

function chunks<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  return Object.values(Object.groupBy(items, (_, i) => Math.floor(i / size))) as T[][];
}

/** Creates a definition with these columns in each version, and reads the table of each. */
async function cellsOf(
  server: Server,
  group: string,
  versions: readonly (readonly Column[])[],
): Promise<Cells> {
  const post = async (path: string, object: object): Promise<void> => {
    const body = JSON.stringify(object);
    const { code, text } = await server.send({ method: 'POST', path, headers: {}, body });
    if (code !== 201) throw new Error(`POST ${path} returned ${text}`);
  };
  const get = (path: string, more: object): Promise<{ text: string }> =>
    server.send({ method: 'GET', path, headers: {}, body: '', ...more });
  const name = `rows.${group}`;
  await post(DEFINITIONS, {
    metadata: { name },
    spec: {
      group,
      scope: 'Cluster',
      names: { plural: 'rows', kind: 'Row' },
      versions: versions.map((columns, i) => ({
        name: `v${i + 1}`,
        served: true,
        storage: i === 0,
        schema: {
          openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
        },
        additionalPrinterColumns: columns.map((column, at) => ({ name: `c${at}`, ...column })),
      })),
    },
  });
  await get(`${DEFINITIONS}?watch=1&resourceVersion=0&fieldSelector=metadata.name=${name}`, {
    until: /InitialNamesAccepted/,
  });
  for (const [i, spec] of SPECS.entries()) {
    const metadata = { name: `row-${10 + i}` };
    await post(`/apis/${group}/v1/rows`, {
      apiVersion: `${group}/v1`,
      kind: 'Row',
      metadata,
      spec,
    });
  }
  const cells: Cells[number][] = [];
  for (const [i, columns] of versions.entries()) {
    const { text } = await get(`/apis/${group}/v${i + 1}/rows`, { headers: { accept: TABLE } });
    const { rows } = JSON.parse(text) as { rows?: { cells: Json[] }[] };
    if (rows?.length !== SPECS.length) throw new Error(`Not a whole table: ${text.slice(0, 500)}`);
    for (const [at, { jsonPath }] of columns.entries()) {
      const definite = mayVisitMap(jsonPath) ? rows.slice(0, NARROW_SPECS.length) : rows;
      const column = definite.map((row) => row.cells[at + 1]);
      cells.push(column[0] === undefined ? undefined : column);
    }
  }
  return cells;
}

/** Most generated paths select nothing, so keelson's own verdict balances the sample. */
function outcomeOf(text: string): 'selecting' | 'empty' | 'invalid' {
  const path = parseJsonPath(text);
  if (path === undefined) return 'invalid';
  return SPECS.some((spec) => path({ spec }).length > 0) ? 'selecting' : 'empty';
}

/** A known difference: for `.spec.a 1`, Kubernetes' integer column is empty, and keelson's has 1. */
function givesOwnNumber(text: string): boolean {
  return SPECS.some((spec) => parseJsonPath(text)?.({ spec })[0] instanceof JsonNumber);
}

const binary = findReference('1.34');

t.test('generated paths select the same cells', { skip: binary.skip }, async (t) => {
  const keelson = await startKeelson({ kubernetesVersion: '1.34' });
  t.teardown(() => keelson.close());
  const reference = await startReference([], binary.command);
  t.teardown(() => reference.close());
  const {
    selecting = [],
    empty = [],
    invalid = [],
  } = Object.groupBy(generatePaths(SEED, 10 * PATHS), outcomeOf);
  const valid = [...selecting.slice(0, PATHS / 2), ...empty.slice(0, PATHS / 2)];
  const typed = valid
    .filter((path) => !mayVisitMap(path) && !givesOwnNumber(path))
    .slice(0, PATHS / 10);
  const columns = [
    ...valid.map((jsonPath) => ({ type: 'string', jsonPath })),
    ...['integer', 'number', 'boolean', 'date'].flatMap((type) =>
      typed.map((jsonPath) => ({ type, jsonPath })),
    ),
  ];
  const alone = invalid.slice(0, INVALID_PATHS).map((jsonPath) => [{ type: 'string', jsonPath }]);
  const definitions = [
    ...chunks(columns, COLUMNS_PER_VERSION).map((version) => [version]),
    ...chunks(alone, VERSIONS_PER_DEFINITION),
  ];
  const differences: string[] = [];
  let filled = 0;
  for (const [i, versions] of definitions.entries()) {
    const [ours, theirs] = await Promise.all([
      cellsOf(keelson, `g${i}.example.com`, versions),
      cellsOf(reference, `g${i}.example.com`, versions),
    ]);
    for (const [at, column] of versions.flat().entries()) {
      if (theirs[at]?.some((cell) => cell !== null) === true) filled++;
      const found = { ...column, keelson: ours[at], kubernetes: theirs[at] };
      if (JSON.stringify(ours[at]) === JSON.stringify(theirs[at])) continue;
      differences.push(JSON.stringify(found));
    }
  }
  t.same(differences.slice(0, 20), [], `${differences.length} differences with the seed ${SEED}`);
  t.ok(filled > PATHS / 5, `${filled} of ${columns.length} columns have a value`);
  t.equal(alone.length, INVALID_PATHS, 'invalid paths were tried');
});
