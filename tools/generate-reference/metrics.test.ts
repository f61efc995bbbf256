/** The reference has every metric, and the shipped rules and panels name only what exists. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { panelQueries, shippedRules } from '../../cluster-test/end-to-end/monitoring/shipped';
import { declaredMetrics, metricsPage, type DeclaredMetrics } from './metrics';

const DECLARATION = '(registry|metrics)\\s*\\.(counter|gauge|histogram)\\(|^\\s*\\.gauge\\(';
const read = (path: string): string => readFileSync(join(packageRoot(), path), 'utf8');

let declared: DeclaredMetrics;

t.before(async () => {
  declared = await declaredMetrics();
});

t.test('the committed page is current', (t) => {
  t.equal(read('docs/reference/metrics.md'), metricsPage(declared), 'if not, run `npm run docs`');
  t.end();
});

t.test('the generator reaches each file that declares a metric', (t) => {
  const search = ['grep', '-lP', DECLARATION, '--', '*.ts', ':!*.test.ts'];
  const files = execFileSync('git', search, { cwd: packageRoot(), encoding: 'utf8' });
  const stems = files.trim().replaceAll(/\.ts$/gm, '.').split('\n');
  t.ok(stems.length > 10);
  const stacks = [...declared.replica, ...declared.apiServer].map(({ stack }) => stack).join();
  t.strictSame(
    stems.filter((stem) => !stacks.includes(stem)),
    [],
  );
  t.end();
});

t.test('each series and label of a rule or panel exists', (t) => {
  const metrics = [...declared.replica, ...declared.apiServer];
  const labelsOf = new Map(
    metrics.map(({ name, type, labelNames = [] }) =>
      type === 'histogram' ? [`${name}_bucket`, [...labelNames, 'le']] : [name, labelNames],
    ),
  ).set('up', []);
  for (const query of [...shippedRules().map(({ expr }) => expr), ...panelQueries()]) {
    const bare = query.replaceAll(/"[^"]*"|\[[^\]]*]/g, '');
    const words = bare.match(/\b[a-z]\w*\b(?!\s*\()/gi) ?? [];
    const labels = words.flatMap((word) => labelsOf.get(word) ?? []);
    const known = [...labelsOf.keys(), ...labels, 'instance', 'keelson_cluster', 'keelson_role'];
    const operators = ['and', 'or', 'unless', 'group', 'count', 'max', 'sum'];
    t.strictSame([...new Set(words).difference(new Set([...known, ...operators]))], [], query);
  }
  t.end();
});

t.test('the manual explains each alert', (t) => {
  const explained = read('docs/store/monitoring.md').match(/(?<=^\| `)Keelson\w+/gm);
  t.strictSame(
    explained,
    shippedRules().map(({ alert }) => alert),
  );
  t.end();
});
