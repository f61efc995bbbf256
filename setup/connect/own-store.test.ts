import t from 'tap';
import { ownStoreCheck } from './own-store';

t.test('a replica is judged by the mark that it shows for the member', (t) => {
  const judge = (own: string | undefined, logMarks: string[], address = 'entry') => {
    const hello = { protocolVersion: 1, clusterId: '', memberId: '', hasLeader: true, logMarks };
    return ownStoreCheck(own, (at) => at === 'entry')({ kind: 'hello', ...hello }, address);
  };
  t.equal(judge('a=1', ['a=1', 'b=2']), undefined);
  t.match(judge('a=1', ['a=2']), 'it is another store');
  t.match(judge('a=1', ['a=2'], 'listed'), 'it is another store');
  t.match(judge('a=1', []), 'may be another store', 'it shows no mark');
  t.equal(judge('a=1', ['b=2'], 'listed'), undefined, 'a new member that its own store has listed');
  t.equal(judge(undefined, ['a=2']), undefined);
  t.end();
});
