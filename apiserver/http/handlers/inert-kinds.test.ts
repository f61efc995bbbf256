/** Checks each kind that is documented as stored without effect (K91). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { startTestApi, type TestBody } from '../../test-support/test-api';
import { INERT_KINDS } from './inert-kinds';

const FLOW = 'flowcontrol.apiserver.k8s.io';

/** An object of each kind. The name is omitted where it does not matter. */
const OBJECTS: Readonly<Record<string, TestBody>> = {
  [`${FLOW}/flowschemas`]: {
    spec: { priorityLevelConfiguration: { name: 'p' }, matchingPrecedence: 100 },
  },
  [`${FLOW}/prioritylevelconfigurations`]: {
    spec: { type: 'Limited', limited: { limitResponse: { type: 'Reject' } } },
  },
};

t.test('each write of an inert kind gets a Warning (K91)', async (t) => {
  const api = await startTestApi(t);
  const kinds: string[] = [];
  for (const [kind, effect] of INERT_KINDS) {
    const [group = '', resource = ''] = kind.split('/');
    const root = group === '' ? '/api/v1/namespaces/default' : `/apis/${group}/v1`;
    const url = `${root}/${resource}`;
    const created = await api.post(url, { metadata: { name: 'x' }, ...OBJECTS[kind] });
    t.equal(created.status, 201, `${kind}: ${created.text}`);
    kinds.push(created.json.kind);
    const own = `${url}/${created.json.metadata.name}`;
    const changed = await api.patch(own, 'merge', { metadata: { labels: { a: 'b' } } });
    const deleted = await api.delete(own);
    for (const { headers } of [created, changed]) t.match(String(headers['warning']), effect, kind);
    t.notOk(deleted.headers['warning'], `${kind}: to delete it has its effect`);
  }
  const text = readFileSync(join(packageRoot(), 'docs/kubernetes/compatibility.md'), 'utf8');
  const [, list = ''] = /returns a Warning header[^\n]*\n\n([^]*?)\n\n/.exec(text) ?? [];
  const documented = (list.match(/\b[A-Z]\w*[A-Z]\w*/g) ?? []).map(String);
  t.same(new Set(documented), new Set(kinds), 'docs/kubernetes/compatibility.md has the same list');
});
