import t from 'tap';
import { PeerDialler, type PeerDiallerParts } from './peer-dialler';
import { parseUrl } from '../../setup/settings/port-url';

const diallerOf = (ownAddress: string, urls: string[], firstUrls = {}) =>
  new PeerDialler({
    networks: {} as PeerDiallerParts['networks'],
    listening: urls.map((url) => parseUrl(url, 'A member')),
    ownAddress,
    firstUrls,
  });

t.test('with ports of both schemes, that of the port which peers dial counts', (t) => {
  const both = ['http://0.0.0.0:2380', 'https://0.0.0.0:2381'];
  t.equal(diallerOf('a:2380', both).scheme, 'http');
  t.equal(diallerOf('a:2381', both).scheme, 'https');
  const local = ['http://127.0.0.1:2380', 'https://10.0.0.1:12380'];
  t.equal(diallerOf('localhost:2380', local).scheme, 'http');
  t.equal(diallerOf('a:2380', local).scheme, 'https', 'behind a port mapping');
  t.end();
});

t.test("a member that has turned TLS on no longer has its first start's http URL", (t) => {
  const first = { 'a:2380': ['http://a:2380'], 'b:2380': ['http://b:2380'] };
  const dialler = diallerOf('a:2380', ['https://a:2380'], first);
  t.same(dialler.urlsOf('a:2380'), first['a:2380'], 'not while the member table stands for it');
  dialler.ownAddress = 'https://a:2381';
  t.same(dialler.urlsOf('a:2380'), ['https://a:2380']);
  t.same(dialler.urlsOf('b:2380'), first['b:2380']);
  t.same(dialler.urlsOf('constructor'), ['https://constructor'], 'a hello may name anything');
  t.end();
});
