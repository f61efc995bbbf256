/** The page's logic, without a browser. */
import t from 'tap';
import type { LoggedRequest, Member, TreeNode } from '../../apiserver/control/inspection/contract';
import { ChangeReader, changesQuery } from './change-log';
import { clusterProblem, currentLeader, lagOf } from './cluster-health';
import { appendToFeed, EMPTY_FEED, FEED_LIMITS } from './feed';
import { segmentsOf } from './format';
import { changedWords, foldLine } from './line-diff';
import { yamlLines } from './object-yaml';
import { podStatus } from './pod-status';
import { appendRequests } from './request-log';
import { selectRevisions } from './revision-range';
import { formatRoute, parseRoute, queryString } from './route';
import { routeAfterClick } from './tree-path';
import { changedPaths, diffYaml } from './yaml-diff';

function diff(before: Record<string, unknown>, after: typeof before, showsBookkeeping = false) {
  const lines = diffYaml(yamlLines(before, showsBookkeeping), yamlLines(after, showsBookkeeping));
  const signs = { same: ' ', added: '+', removed: '-' };
  return changedPaths(lines).map(({ kind, text }) => signs[kind] + text);
}

t.test('a route survives the URL, and a broken URL opens the first view', (t) => {
  const route = { ...parseRoute('#/objects'), name: 'a b&c#d?%/é+', labels: 'x in (a,b),!y' };
  t.same(parseRoute(formatRoute(route)), route);
  for (const hash of ['', '#', '#/nowhere', '#%', '#/changes?reveal=1&%zz']) {
    t.equal(formatRoute(parseRoute(hash)), '#/changes', hash);
  }
  t.end();
});

t.test('Leases are excluded unless asked for', (t) => {
  const query = (search: string) => queryString(changesQuery(parseRoute(`#/changes?${search}`)));
  t.equal(query(''), '?exclude=leases.coordination.k8s.io');
  t.equal(query('leases=1'), '');
  t.equal(query('resource=cm,+lease,'), '?resource=cm&resource=lease');
  t.end();
});

t.test('a feed is bounded by count and by size', (t) => {
  const batch = Array.from({ length: FEED_LIMITS.entries + 1 }, (_, item) => ({ item, size: 1 }));
  const full = appendToFeed(EMPTY_FEED, batch);
  t.same([full.entries[0]!.item, full.entries.at(-1)!.item], [FEED_LIMITS.entries, 1]);
  t.equal(appendToFeed(full, [{ item: 0, size: FEED_LIMITS.size - 2 }]).entries.length, 3);
  t.equal(appendToFeed(full, [{ item: 0, size: FEED_LIMITS.size + 1 }]).entries.length, 1);
  t.equal(full.entries.length, FEED_LIMITS.entries, 'a paused view keeps its rows');
  t.end();
});

t.test('a stream cut at any point resumes without a loss or a duplicate', (t) => {
  const items = [{ type: 'ADDED' }, { type: 'SKIPPED', count: 7 }, { type: 'DELETED' }];
  const batches = items.map(
    (item, index) => `${JSON.stringify(item)}\n{"type":"PROGRESS","revision":${index + 1}}\n`,
  );
  const text = batches.join('');
  const results = new Set<string>();
  for (let cut = 0; cut < text.length; cut++) {
    let log = new ChangeReader(undefined).read(text.slice(0, cut));
    const reader = new ChangeReader(log);
    for (const character of batches.slice(log?.revision).join('')) log = reader.read(character);
    results.add([...log!.feed.entries.map(({ item }) => item.type), log!.skipped].join());
  }
  t.same([...results], ['DELETED,SKIPPED,ADDED,7']);
  const failure = '{"kind":"Status","code":503,"message":"stopping"}\n';
  t.throws(() => new ChangeReader(undefined).read(failure), { code: 503, message: 'stopping' });
  t.end();
});

t.test('a diff shows the path to a change and names its list item', (t) => {
  const pod = (image: string) => {
    const containers = [{ name: 'proxy' }, { args: ['-v'], image, name: 'web', tty: true }];
    return { kind: 'Pod', spec: { containers, nodeName: 'a' } };
  };
  t.same(diff(pod('web:1'), pod('web:2')), [
    ' spec:',
    '   containers:',
    '     - args:',
    '-      image: web:1',
    '+      image: web:2',
    '       name: web',
  ]);
  const words = diffYaml(['image: web:1'], ['image: web:2']).flatMap(changedWords);
  t.same(
    words.filter(({ isChanged, text }) => isChanged && text !== '').map(({ text }) => text),
    ['1', '2'],
  );
  t.same(diff({ a: { x: 1 }, b: 2 }, { a: { x: 1, z: 3 } }), [' a:', '-b: 2', '+  z: 3']);
  const script = (last: string) => ({ run: `a\n\n${last}\n` });
  t.same(diff(script('b'), script('c')), [' run: |', '-  b', '+  c']);
  t.end();
});

t.test('a long line is folded around its changes', (t) => {
  const shown = (before: string[], after: string[]) =>
    diffYaml(before, after).map((line) => {
      const spans = foldLine(changedWords(line));
      t.equal(spans.map(({ text }) => text).join(''), line.text);
      t.ok(spans.every(({ text }) => !/\p{Surrogate}/u.test(text)));
      return spans
        .map(({ text, isChanged, isFolded }) =>
          isFolded ? '…' : isChanged && text ? `[${text}]` : text,
        )
        .join('');
    });
  const pad = 'word '.repeat(200);
  t.match(shown([`k: ${pad}old ${pad}one ${pad}`], [`k: ${pad}new ${pad}two ${pad}`]), [
    /^k: [^…]{57}…[^…]{60}\[old\][^…]{60}…[^…]{60}\[one\][^…]{60}…$/,
    /^k: .*….*\[new\].*….*\[two\].*…$/,
  ]);
  t.match(shown([`${pad}a b`], [`${pad}a more b`]), [/….* a b$/, /….* a \[more \]b$/], 'inserted');
  const hex = 'f'.repeat(1000);
  t.match(shown([`${hex}0${hex}`], [`${hex}1${hex}`]), [/…f+\[0\]f+…/, /…f+\[1\]f+…/], 'in a word');
  const same = 'b'.repeat(20_000);
  t.match(shown([`k: MID1${same}END1`], [`k: MID2${same}END2`]), [
    /^k: MID\[1\]b{60}…b+END\[1\]$/,
    /^k: MID\[2\]b{60}…b+END\[2\]$/,
  ]);
  const faces = `x${'😀'.repeat(400)}`;
  t.match(shown([`${faces}😀.${faces}`], [`${faces}😁.${faces}`]), [/\[😀\]/, /\[😁\]/]);
  t.match(shown([`${pad}${'a '.repeat(900)}`], [`${pad}${'b '.repeat(900)}`])[1], /word \[b b .*…/);
  const others = Array.from({ length: 30 }, (_, index) => `a${index}: 1`);
  const uneven = shown([`gone: ${hex}`, `k: ${pad}old`], [...others, `k: ${pad}new`]);
  t.match([uneven[1], uneven.at(-1)], [/\[old\]$/, /\[new\]$/], 'beside other changed lines');
  t.match(shown([], [pad]), [/^[^…]{500}…$/]);
  t.end();
});

t.test('a Pod is explained by its own reason, its first unmet step, and its containers', (t) => {
  const explain = (status: object, spec: object = { nodeName: 'n' }) => {
    const { phase, reasons, containers } = podStatus({ spec, status });
    return [phase, ...reasons, ...containers].map((it) => `${it.tone} ${it.label}: ${it.message}`);
  };
  const unmet = (type: string) => ({ type, status: 'False', reason: `Not${type}`, message: 'm' });
  t.same(explain({}, {}), ['warn Pending: ', 'warn : No scheduler has given it a Node.']);
  t.same(explain({ phase: 'Pending', conditions: [unmet('Ready'), unmet('Initialized')] }), [
    'warn Pending: on n',
    'warn NotInitialized: m',
  ]);
  const conditions = [unmet('Ready')];
  t.same(explain({ phase: 'Failed', reason: 'Evicted', message: 'no memory', conditions }), [
    'bad Failed: on n',
    'warn Evicted: no memory',
  ]);
  t.same(explain({ phase: 'Succeeded', conditions }), ['good Succeeded: on n']);
  const terminated = { reason: 'OOMKilled', exitCode: 137 };
  const waiting = { reason: 'CrashLoopBackOff', message: 'back-off' };
  const containerStatuses = [
    { name: 'a', state: { waiting }, lastState: { terminated }, restartCount: 2 },
    { name: 'b', state: { terminated } },
    { name: 'c', state: { running: {} }, ready: false },
  ];
  t.same(explain({ phase: 'Running', containerStatuses }), [
    'warn Running: Not Ready, on n',
    'warn CrashLoopBackOff: back-off · 2 restarts · last OOMKilled, exit code 137',
    'bad OOMKilled: exit code 137',
    'warn Running: not ready',
  ]);
  t.end();
});

t.test('bookkeeping fields and key order make no diff', (t) => {
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{}' };
  const before = { a: 1, b: 2, metadata: { name: 'x', resourceVersion: '1' } };
  const metadata = { name: 'x', resourceVersion: '2', managedFields: [], annotations };
  t.same(diff(before, { metadata, b: 2, a: 1 }), []);
  t.match(diff(before, { ...before, metadata }, true).join(), /last-applied.*managedFields.*'2'/);
  t.end();
});

t.test('a diff beyond the edit limit still has both sides', (t) => {
  const side = (prefix: string) => Array.from({ length: 600 }, (_, index) => `${prefix}${index}`);
  const lines = diffYaml(side('a'), side('b')).map(({ kind, text }) => `${kind} ${text}`);
  t.same(lines, [...side('removed a'), ...side('added b')]);
  t.end();
});

t.test('YAML keeps large integers, and shows bidirectional controls', (t) => {
  const lines = yamlLines({ big: 2n ** 63n - 1n, text: 'a\u202eb' }, true);
  t.same(lines, ['big: 9223372036854775807', 'text: a\\u202eb']);
  t.end();
});

t.test('the default comparison never reaches into compacted history', (t) => {
  const changes = [
    { type: 'BASELINE', revision: 5 },
    { type: 'MODIFIED', revision: 9 },
  ] as const;
  const select = (from: string, to: string) => selectRevisions(changes, { from, to });
  t.same(select('', 'junk'), { from: 5, to: 9 });
  t.same(select('', '5'), { from: 5, to: 5 });
  t.same(select('9', '5'), { from: 9, to: 5 });
  t.same(select('', '20'), { from: 19, to: 20 }, 'on another page');
  t.end();
});

t.test('a click in the tree drops the state below the node', (t) => {
  const route = parseRoute('#/objects?resource=pods&namespace=a&name=x&findName=x&to=4');
  const click = (type: string, namespace = '', name = '') =>
    formatRoute(routeAfterClick({ type, resource: 'pods', namespace, name } as TreeNode, route));
  t.equal(click('resource'), '#/objects?atResource=pods');
  t.equal(click('namespace', 'a'), '#/objects?resource=pods&atNamespace=a');
  t.equal(click('namespace', 'b'), '#/objects?resource=pods&namespace=b');
  t.equal(click('object', 'a', 'x2'), '#/objects?resource=pods&namespace=a&name=x2&findName=x');
  t.end();
});

t.test('requests are filtered, and only losses between polls count as skipped', (t) => {
  const items = [
    { id: 1, resource: '', path: '/version', user: 'Ann', status: 200 },
    { id: 2, resource: '', path: '/metrics', user: 'Ann', status: 403, failure: 'rbac' },
    { id: 3, resource: '', path: '/metrics', user: 'Bob', status: 503, failure: 'injected' },
  ] as LoggedRequest[];
  const page = { items, log: 'a', cursor: 3, dropped: 4 };
  const ids = (search: string, outcome: string) =>
    appendRequests(undefined, page, { search, outcome }).feed.entries.map(({ item }) => item.id);
  t.same(ids('', 'failed'), [3, 2]);
  t.same(ids('', 'rbac'), [2]);
  t.same(ids(' ann -403', ''), [1]);
  const all = parseRoute('');
  t.equal(appendRequests(appendRequests(undefined, page, all), page, all).skipped, 4);
  t.end();
});

const problemOf = (members: readonly Member[]) => clusterProblem(members)?.text;

t.test('a leader of an old term does not count', (t) => {
  const member = (role: string, term: number) => ({ reachable: true, role, term }) as Member;
  t.has(currentLeader([member('leader', 1), member('leader', 2)]), { term: 2 });
  t.equal(problemOf([member('leader', 1), member('candidate', 2)]), 'No leader');
  t.equal(problemOf([member('leader', 1), { reachable: false } as Member]), '1 member down');
  const down = { reachable: false } as Member;
  const slow = { reachable: false, slow: true } as Member;
  t.equal(problemOf([slow, slow, slow]), '3 members slow');
  t.equal(problemOf([member('follower', 1), slow, down]), '1 member down');
  t.equal(problemOf([slow, down, down]), 'No quorum');
  t.equal(problemOf([]), undefined);
  t.end();
});

t.test('a lost quorum differs from a leader that is out of reach', (t) => {
  const down = { reachable: false } as Member;
  const follower = (more: object) => ({ reachable: true, role: 'follower', ...more }) as Member;
  t.equal(problemOf([follower({ hasLeader: false }), down, down]), 'No quorum');
  t.equal(problemOf([follower({ hasLeader: true }), down, down]), '2 members down');
  t.equal(problemOf([follower({ hasLeader: true, alarms: ['noSpace'] })]), 'Alarm: NOSPACE');
  t.equal(lagOf(7, [follower({ commitIndex: 8 }), follower({ commitIndex: 20 }), down]), 13);
  t.end();
});

t.test('a key wraps after its separators, in a bounded number of segments', (t) => {
  t.strictSame(segmentsOf('/app/host:1'), ['/app/', 'host:', '1']);
  const key = 'a/'.repeat(100_000);
  const segments = segmentsOf(key);
  t.equal(segments.length, 51);
  t.ok(segments.join('') === key, 'no part is lost');
  t.end();
});
