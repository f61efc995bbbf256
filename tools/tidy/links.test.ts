/** Every relative link in a Markdown file, and every page that a source file cites, resolves. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { sourcePaths } from './source-tree';

const root = packageRoot();
const read = (path: string) => readFileSync(join(root, path), 'utf8');
const proseOf = (page: string) => read(page).replace(/^```[^]*?^```/gm, '');

const pages = [
  'admin/DETAILS.md',
  'apiserver/DETAILS.md',
  'store/DETAILS.md',
  'testing/explore/DETAILS.md',
  'workloads/DETAILS.md',
  ...readdirSync(root),
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).map((name) =>
    join('docs', name),
  ),
  'examples/README.md',
  'raft/RULES.md',
  'store/RULES.md',
  'apiserver/RULES.md',
  'cluster-test/README.md',
].filter((path) => path.endsWith('.md'));

/** The anchors that GitHub derives from the headings of a page. It numbers repeated ones. */
function anchorsOf(page: string): string[] {
  const slugs = (proseOf(page).match(/(?<=^#+ ).+/gm) ?? []).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
  return slugs.map((slug, i) => {
    const earlier = slugs.slice(0, i).filter((each) => each === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

const anchors = new Map<string, readonly string[]>();

function resolves(path: string, anchor: string | undefined): boolean {
  if (!existsSync(join(root, path))) return false;
  if (anchor === undefined) return true;
  if (!anchors.has(path)) anchors.set(path, anchorsOf(path));
  return anchors.get(path)!.includes(anchor);
}

t.test('links between pages resolve', (t) => {
  const links = pages.flatMap((page) =>
    (proseOf(page).match(/(?<=\]\()[^:)]+(?=\))/g) ?? []).map((link) => ({ page, link })),
  );
  const broken = links.filter(({ page, link }) => {
    const [file = '', anchor] = link.split('#');
    return !resolves(file === '' ? page : join(dirname(page), file), anchor);
  });
  t.ok(links.length > 100, `${links.length} links`);
  t.strictSame(broken, []);
  t.end();
});

t.test('the package has every page, so that its links resolve there too', (t) => {
  const { files } = JSON.parse(read('package.json')) as { files: readonly string[] };
  const isShipped = (page: string) =>
    files.some((entry) => page === entry || page.startsWith(`${entry}/`));
  t.strictSame(
    pages.filter((page) => !isShipped(page)),
    [],
  );
  t.end();
});

t.test('pages that the source cites exist', (t) => {
  const citations = sourcePaths(root).flatMap((source) =>
    [...read(source).matchAll(/(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(
      ([, page = '', anchor]) => ({ source, page, anchor }),
    ),
  );
  t.ok(citations.length > 20, `${citations.length} citations`);
  t.strictSame(
    citations.filter(({ page, anchor }) => !resolves(page, anchor)),
    [],
  );
  t.end();
});
