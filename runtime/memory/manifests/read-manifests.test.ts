import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readManifests } from './read-manifests';

const yaml = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`;
const object = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
const json = (name: string) => JSON.stringify(object(name));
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
    separators: `${yaml('a')}---# b\n${yaml('b')}---\xa0\n`,
    concatenated: `${yaml('a')}---\n\ufeff${yaml('b')}`,
    repeatedKey: `${yaml('x')}  name: a\n---\nkind: Pod\n${yaml('b')}`,
    jsonStream: `\n${json('a')}${json('b')}\nnull\n`,
    jsonThenYaml: `${json('a')} # first\n${yaml('b')}`,
    jsonDocuments: `${json('a')}\n---\n${json('b')}\n`,
    typedList: `apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: a}\n- ${json('b')}`,
    emptyList: `apiVersion: v1\nkind: List\nitems:\n---\n${both}`,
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
      'kustomization.yaml': 'bases:\n- bases/b.yaml\npatches:\n# - path: patch.yaml\n',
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
    ['stream', `${json('a')}\n${json('b')}\n{"kind":"Pod"}`, /stream:3: apiVersion is required/],
    ['outdented', `${yaml('a').replace(/^(?=.)/gm, '  ')}data: {}\n`, /outdented:5: /],
    ['empty', '# nothing\n', /No manifests in .*empty/],
    ['kustomization.yaml', 'resources:\n- a\n- path: b\n', /yaml:3: resources\[1\] must be a path/],
    ['Kustomization', 'resources: a.yaml\n', /:1: resources must be a list of paths/],
  ];
  const folder = t.testdir(Object.fromEntries(cases.map(([name, text]) => [name, text])));
  for (const [name, , message] of cases) t.throws(() => read(join(folder, name)), message, name);
  t.throws(() => read(join(folder, 'absent')), /Cannot read the manifest .*absent: ENOENT/);
  t.end();
});

t.test('a string with a line break or a brace is the text of manifests', (t) => {
  t.strictSame(read(`${yaml('a')}---\n${yaml('b')}`), [object('a'), object('b')]);
  t.strictSame(read(json('a')), [object('a')]);
  t.throws(() => read(`${yaml('a')}---\nkind: Pod\n`), /manifests\[0\]:6: apiVersion is required/);
  t.throws(() => read(''), /No manifests in manifests\[0\]/);
  t.end();
});

t.test('a kustomization that transforms is built by the program on PATH', (t) => {
  const folder = t.testdir({
    bin: {},
    app: { 'kustomization.yaml': 'resources: []\nnamePrefix: x\n' },
  });
  const app = join(folder, 'app');
  t.intercept(process, 'env', { value: { PATH: join(folder, 'bin') } });
  const install = (name: string, script: string) =>
    writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  t.throws(() => read(app), /yaml:2: "namePrefix" needs kustomize. Install kubectl or kustomize/);
  install('kustomize', `echo "${yaml('$1 $2')}"`);
  t.strictSame(read(app), [object(`build ${app}`)]);
  install('kubectl', 'echo "no such patch" >&2; exit 1');
  t.throws(() => read(app), /kubectl kustomize failed: no such patch/);
  t.end();
});
