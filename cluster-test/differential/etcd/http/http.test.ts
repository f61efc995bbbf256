/** A member's ports respond to plain HTTP as etcd's do. `npm run diff:etcd -- --http` sends all. */
import t from 'tap';
import { isLongRun } from '../../../../base/test-support/run-size';
import { whyUnusable } from '../etcd-oracle';
import { compareHttp } from './comparison';
import { SETUPS } from './members';
import { SILENT } from './send';

t.setTimeout(600_000);

for (const setup of SETUPS.filter((each) => isLongRun || each === 'plain')) {
  t.test(`plain HTTP: ${setup}`, { skip: whyUnusable('etcd') ?? false }, async (t) => {
    const operations = (isLongRun ? 10 : 1) * (setup === 'plain' ? 600 : 150);
    const report = await compareHttp(setup, { etcd: 'etcd', seed: 'test', operations });
    t.same(report.differences, []);
    t.notOk(report.statuses.has(SILENT), 'keelson responds to every request');
    for (const status of [200, 301, 400, 404, 405]) t.ok(report.statuses.has(status), `${status}`);
  });
}
