/** Peer URLs that 0.5.0 cannot dial wait for the end of an upgrade. Other changes do not. */
import t from 'tap';
import { etcdctl, KEELSON, startPlaintext } from '../end-to-end/etcd-users/rolling-members';
import { missingPrograms } from '../launch/programs';
import { releasedCommand, whyUnavailable } from './release';

t.setTimeout(600_000);

t.test(
  'members move beside 0.5.0, and turn TLS on once none holds the format',
  { skip: whyUnavailable('0.5.0') || missingPrograms('etcdctl') },
  async (t) => {
    const released = releasedCommand('0.5.0');
    const { members } = await startPlaintext(t, released);
    const a = members[0]!;
    const b = members[1]!;
    const c = members[2]!;
    const admin = etcdctl(`--endpoints=${a.client[0]}`);
    const moved = `http://${a.peer[1]}`;
    const secure = `https://${a.peer[1]}`;
    await a.restart({ 'peer-auto-tls': 'true' }, KEELSON);
    await t.rejects(admin.update(a, secure), /need storage format 4, but .* older release/);
    await admin.update(a, moved);
    await a.restart({ 'listen-peer-urls': moved });
    t.match(await etcdctl(`--endpoints=${b.client[0]}`).list(), { m0: [moved] }, '0.5.0 follows');

    await b.restart({ 'peer-auto-tls': 'true' }, KEELSON);
    await c.restart({ 'peer-auto-tls': 'true', 'hold-format': 'true' }, KEELSON);
    await t.rejects(admin.update(a, secure), /but m2 runs with --hold-format/);
    await c.restart({ 'hold-format': '' }, released);
    await c.restart({}, KEELSON);

    await admin.update(a, secure);
    await a.restart({ 'listen-peer-urls': secure });
    t.strictSame(await admin.list(), {
      m0: [secure],
      m1: [`http://${b.peer[0]}`],
      m2: [`http://${c.peer[0]}`],
    });
    await t.rejects(c.restart({}, released), /unsupported layout version 4/);
  },
);
