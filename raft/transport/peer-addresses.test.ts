import t from 'tap';
import { PeerAddresses } from './peer-addresses';

function dials(addresses: PeerAddresses): string[] {
  return Array.from({ length: 4 }, () => {
    const { next } = addresses;
    addresses.onFailed();
    return next;
  });
}

t.test('the configured address takes turns until another has worked', (t) => {
  const addresses = new PeerAddresses('listed', 'configured');
  t.strictSame(dials(addresses), ['listed', 'configured', 'listed', 'configured']);
  addresses.onWorked('configured');
  t.strictSame(dials(addresses), ['configured', 'listed', 'configured', 'listed']);
  addresses.announced = 'announced';
  addresses.onWorked('announced');
  t.strictSame(dials(addresses), ['announced', 'listed', 'announced', 'listed']);
  addresses.move('moved');
  t.equal(addresses.next, 'moved');
  t.end();
});
