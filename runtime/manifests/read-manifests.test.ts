import { join } from 'node:path';
import t from 'tap';
import { readManifests } from './read-manifests';

const yaml = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`;
const object = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
const read = (path: string) => readManifests([path]).map((each) => each.object);

t.test('files are read as people and tools write them', (t) => {
  const both = `${yaml('a')}---\n${yaml('b')}`;
  const files = {
    markers: `# licence\n%YAML 1.1\n---\n${yaml('a')}...\n--- # empty\n\n---\n${yaml('b')}---`,
    endMarker: `${yaml('a')}...\n${yaml('b')}`,
    windows: `\ufeff${both.replaceAll('\n', '\r\n')}`,
    powershell: Buffer.from(`\ufeff${both}`, 'utf16le'),
    list: JSON.stringify(
      { apiVersion: 'v1', kind: 'List', items: [object('a'), object('b')] },
      null,
      '\t',
    ),
    large: `# ${'x'.repeat(1_100_000)}\n${both}`,
  };
  const folder = t.testdir(files);
  for (const name of Object.keys(files)) {
    t.strictSame(read(join(folder, name)), [object('a'), object('b')], name);
  }
  t.end();
});

t.test('a marker inside a block scalar is text', (t) => {
  const folder = t.testdir({ 'a.yaml': `${yaml('a')}data:\n  x: |\n    ---\n    ...\n` });
  t.strictSame(read(folder), [{ ...object('a'), data: { x: '---\n...\n' } }]);
  t.end();
});

t.test('folders are read recursively, and a kustomization stands for its folder', (t) => {
  const folder = t.testdir({
    'a.YML': yaml('a'),
    'README.md': 'text',
    '.hidden.yaml': '{',
    crd: {
      'kustomization.yaml': 'resources:\n- bases/b.yaml\npatches:\n# - path: patch.yaml\n',
      'patch.yaml': yaml('patch'),
      bases: { 'b.yaml': yaml('b') },
    },
    loop: t.fixture('symlink', '.'),
    more: { 'c.json': JSON.stringify(object('c')) },
  });
  t.strictSame(read(folder), ['a', 'b', 'c'].map(object));
  t.end();
});

t.test('errors name the file and the line', (t) => {
  const second = (text: string) => `${yaml('a')}---\n${text}`;
  const cases: [string, string, RegExp][] = [
    ['syntax', second('a: b\n c: d\n'), /syntax:7: bad indentation/],
    ['twice', yaml('a') + yaml('b'), /twice:5: duplicate field "apiVersion"/],
    ['kindless', second('apiVersion: v1\n'), /kindless:6: kind is required/],
    ['scalar', second('text\n'), /scalar:6: expected an object/],
    ['item', 'apiVersion: v1\nkind: List\nitems:\n- kind: Pod\n', /item:4: apiVersion is required/],
    ['stream', ['a', 'b'].map((name) => JSON.stringify(object(name))).join('\n'), /stream:2: /],
    ['outdented', `${yaml('a').replace(/^(?=.)/gm, '  ')}data: {}\n`, /outdented:5: /],
    ['empty', '# nothing\n', /No manifests in .*empty/],
    ['kustomization.yaml', 'resources: []\nnamePrefix: x\n', /yaml:2: .*"namePrefix"/],
  ];
  const folder = t.testdir(Object.fromEntries(cases.map(([name, text]) => [name, text])));
  for (const [name, , message] of cases) t.throws(() => read(join(folder, name)), message, name);
  t.throws(() => read(join(folder, 'absent')), /Cannot read the manifest .*absent: ENOENT/);
  t.end();
});
