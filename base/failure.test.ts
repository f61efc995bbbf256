import t from 'tap';
import { KeelsonError } from './error';
import { CommandError, describeFailure } from './failure';
import { describeWithCauses } from './thrown';

const systemError = (code: string, message: string): Error =>
  Object.assign(new Error(message), { code });
const failure = (message: string, cause: unknown): Error =>
  new KeelsonError('STORE_STOPPED', message, { retriable: false, cause });

void t.test('a failure names each cause and system code once', (t) => {
  const tooMany = systemError('EMFILE', "EMFILE: too many open files, open 'spare'");
  t.equal(
    describeFailure(failure('Stopped', new Error('no segment', { cause: tooMany }))),
    "Stopped (caused by: no segment) (caused by: EMFILE: too many open files, open 'spare')",
  );
  t.equal(
    describeFailure(failure('Sync failed: i/o error', systemError('EIO', 'i/o error'))),
    'Sync failed: i/o error (EIO)',
  );
  t.equal(
    describeFailure(failure(`Stopped: ${tooMany.message}`, tooMany)),
    `Stopped: ${tooMany.message}`,
  );
  t.match(describeFailure(new TypeError('odd', { cause: tooMany })), /^odd .*EMFILE.* is a bug/);
  t.equal(describeFailure(new CommandError('Complete.', { cause: tooMany })), 'Complete.');
  t.end();
});

void t.test('causes may be many, circular or no errors', (t) => {
  const refused = systemError('ECONNREFUSED', 'refused');
  t.equal(
    describeWithCauses(new AggregateError([refused, 7], 'No address')),
    'No address (caused by: refused) (ECONNREFUSED) (caused by: 7)',
  );
  const circular = new Error('again');
  circular.cause = circular;
  t.equal(describeWithCauses(circular), 'again');
  t.equal(describeWithCauses(failure('Stopped', null)), 'Stopped (caused by: null)');
  t.end();
});
