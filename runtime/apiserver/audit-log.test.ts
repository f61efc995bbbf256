/** The file of an audit log: its rotation, and what others or a full volume do to it. */
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import { openAuditLog } from './audit-log';

function temporaryDirectory(t: Test): string {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-files-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

const POLICY = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]';

t.test('a full audit log gets the time into its name; the oldest go', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'a.log');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  writeFileSync(auditLogPath, 'from before\n');
  const parts = { clock: new ManualClock(), logger: nullLogger };
  // Two lines of 41 bytes fit into 100.
  const limits = { auditLogMaxsize: 100 / 2 ** 20, auditLogMaxbackup: 2 };
  const log = openAuditLog({ auditLogPath, auditPolicyFile, ...limits }, parts);
  // The clock is paused, and yet each file gets a name of its own.
  for (let i = 0; i < 9; i++) t.ok(log?.write(String(i).repeat(40)));
  await log?.close();
  const files = readdirSync(directory).sort();
  t.match(files, [/^a-2023-11-14T22-13-\d\d\.00\d\.log$/, /^a-2023/, 'a.log', 'policy']);
  t.equal(files.length, 4);
  const firsts = files.slice(0, 3).map((name) => readFileSync(join(directory, name), 'utf8'));
  t.same(
    firsts.map((text) => text.split('\n').map((line) => line.charAt(0))),
    [
      ['4', '5', ''],
      ['6', '7', ''],
      ['8', ''],
    ],
  );

  t.equal(openAuditLog(limits, parts), undefined);
  const warnings: string[] = [];
  const warned = {
    ...parts,
    logger: { ...nullLogger, warn: (line: string) => warnings.push(line) },
  };
  t.equal(openAuditLog({ auditLogPath, ...limits }, warned), undefined);
  t.equal(openAuditLog({ auditPolicyFile, ...limits }, warned), undefined);
  t.match(warnings, [/--audit-policy-file is not set/, /--audit-log-path is not set/]);
  const nested = join(directory, 'new', 'folder', 'a.log');
  await openAuditLog({ auditLogPath: nested, auditPolicyFile, ...limits }, parts)?.close();
  t.equal(readFileSync(nested, 'utf8'), '', 'a missing folder is created');
  writeFileSync(auditPolicyFile, 'kind: Policy');
  t.throws(
    () => openAuditLog({ auditLogPath, auditPolicyFile, ...limits }, parts),
    new RegExp(`Cannot load the audit policy ${auditPolicyFile}: apiVersion: Required value`),
  );
});

t.test('lines wait within a bound while the audit log is replaced', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'a.log');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  writeFileSync(auditLogPath, '');
  truncateSync(auditLogPath, 20 * 2 ** 20);
  const options = { auditLogPath, auditPolicyFile, auditLogMaxsize: 20, auditLogMaxbackup: 0 };
  const log = openAuditLog(options, { clock: new ManualClock(), logger: nullLogger })!;
  const line = 'x'.repeat(14 * 2 ** 20);
  const lines = ['being written', line, line, line, line, line];
  const outcomes = lines.map((each) => (!log.write(each) ? 'dropped' : log.isBehind()));
  t.same(outcomes, [false, false, true, true, true, 'dropped']);
  t.equal(readdirSync(directory).length, 2, 'no request has waited for the disk');
  await log.close();
  // The name is free for a moment during each rotation.
  const text = () => readFile(auditLogPath, 'latin1').catch(() => '');
  await pollUntil(async () => (await text()).includes('dropped'));
  t.equal(log.isBehind(), false);
});

t.test('the audit log goes on under its name, whatever others do to the file', async (t) => {
  const directory = temporaryDirectory(t);
  const folder = join(directory, 'logs');
  const path = join(folder, 'a.log');
  const moved = join(directory, 'a.log.1');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  const errors: string[] = [];
  const logger: Logger = { ...nullLogger, error: (message) => errors.push(message) };
  // Only one line fits, so a size that is out of date would leave a backup.
  const limits = { auditLogMaxsize: 30 / 2 ** 20, auditLogMaxbackup: 0 };
  const context = { clock: new ManualClock(), logger };
  const log = openAuditLog({ auditLogPath: path, auditPolicyFile, ...limits }, context)!;
  const write = async (line: string): Promise<string> => {
    log.write(line.padEnd(20));
    t.ok(await log.written());
    return `${line.padEnd(20)}\n`;
  };
  await write('first');
  for (const [name, accident] of Object.entries({
    deleted: () => rmSync(path),
    'folder deleted': () => rmSync(folder, { recursive: true }),
    renamed: () => renameSync(path, moved),
    'renamed and created': () => {
      renameSync(path, moved);
      writeFileSync(path, '');
    },
    truncated: () => truncateSync(path),
  })) {
    accident();
    const line = await write(name);
    t.same([readdirSync(folder), readFileSync(path, 'utf8')], [['a.log'], line], name);
  }
  t.same(errors, []);

  renameSync(path, moved);
  mkdirSync(path);
  const kept = (await write('blocked')) + (await write('still blocked'));
  t.match(readFileSync(moved, 'utf8'), kept, 'the open file takes the lines meanwhile');
  t.same(errors, ['audit log rotation failed: writing on to the open file']);
  rmSync(path, { recursive: true });
  const line = await write('free again');
  t.equal(readFileSync(path, 'utf8'), line);
});

/** Makes writes of this process fail beyond a file size, as on a full volume. */
function limitFileSize(bytes: number | 'unlimited'): void {
  execFileSync('prlimit', [`--pid=${process.pid}`, `--fsize=${bytes}:`]);
}

const WITH_PRLIMIT = { skip: process.platform !== 'linux' && 'needs prlimit' };

t.test(
  'the audit log loses and tears no line while its volume is full',
  WITH_PRLIMIT,
  async (t) => {
    const directory = temporaryDirectory(t);
    t.teardown(() => limitFileSize('unlimited'));
    // Node.js ignores this signal, but tap's handler would end the process.
    process.on('SIGXFSZ', () => undefined);
    const auditPolicyFile = join(directory, 'policy');
    writeFileSync(auditPolicyFile, POLICY);
    // The limit also holds for the file that takes this test's output.
    const fullBytes = 2 ** 20;
    for (const remedy of ['room', 'deleted', 'truncated', 'none']) {
      const auditLogPath = join(directory, remedy);
      const clock = new ManualClock();
      const errors: string[] = [];
      const logger: Logger = { ...nullLogger, error: (message) => errors.push(message) };
      const log = openAuditLog({ auditLogPath, auditPolicyFile }, { clock, logger })!;
      truncateSync(auditLogPath, fullBytes);
      limitFileSize(fullBytes + 9);
      for (const line of ['first', 'second', 'third']) log.write(line);
      t.equal(await log.written(), false, 'a request does not wait for room');
      for (let retry = 0; retry < 3; retry++) {
        clock.advance(1_000);
        await pollUntil(() => clock.pending > 0);
      }
      t.match(log.problem(), /EFBIG.*requests are rejected/);
      t.same(errors, ['cannot write the audit log: audited requests fail']);
      t.throws(() => log.throwIfFailing(), /Cannot write the audit log .*EFBIG.*make room/);
      if (remedy === 'none') {
        await log.close();
        t.equal(await log.written(), false);
        t.equal(clock.pending, 0, 'no retry keeps the process alive');
        continue;
      }
      limitFileSize('unlimited');
      if (remedy === 'deleted') rmSync(auditLogPath);
      if (remedy === 'truncated') truncateSync(auditLogPath);
      clock.advance(1_000);
      await pollUntil(() => log.written());
      const before = remedy === 'room' ? 'first\n' : '';
      const text = readFileSync(auditLogPath, 'utf8').replaceAll('\0', '');
      t.equal(text, `${before}second\nthird\n`, remedy);
      t.equal(log.problem(), undefined);
    }
  },
);

t.test('an audit log that may end at a terminal has no control characters', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'pipe');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  execFileSync('mkfifo', [auditLogPath]);
  const reader = openSync(auditLogPath, constants.O_RDONLY | constants.O_NONBLOCK);
  t.teardown(() => closeSync(reader));
  const context = { clock: new ManualClock(), logger: nullLogger };
  const options = { auditLogPath, auditPolicyFile, auditLogMaxsize: 1, auditLogMaxbackup: 0 };
  const log = openAuditLog(options, context)!;
  log.write(JSON.stringify('\u009b\u202e'));
  await log.close();
  const bytes = Buffer.alloc(100);
  t.equal(bytes.toString('utf8', 0, readSync(reader, bytes)), '"\\u009b\\u202e"\n');
});

t.test('a named pipe works again once it has another reader', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'pipe');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  execFileSync('mkfifo', [auditLogPath]);
  const openReader = () => openSync(auditLogPath, constants.O_RDONLY | constants.O_NONBLOCK);
  const first = openReader();
  const clock = new ManualClock();
  const log = openAuditLog({ auditLogPath, auditPolicyFile }, { clock, logger: nullLogger })!;
  closeSync(first);
  log.write('waits');
  t.notOk(await log.written());
  const second = openReader();
  t.teardown(() => closeSync(second));
  await pollUntil(() => (clock.advance(1_000), log.problem() === undefined));
  const bytes = Buffer.alloc(100);
  t.equal(bytes.toString('utf8', 0, readSync(second, bytes)), 'waits\n');
  await log.close();
});

t.test('a request learns when a pipe has its line, hangs or has lost its reader', async (t) => {
  const directory = temporaryDirectory(t);
  const auditLogPath = join(directory, 'pipe');
  const auditPolicyFile = join(directory, 'policy');
  writeFileSync(auditPolicyFile, POLICY);
  execFileSync('mkfifo', [auditLogPath]);
  const reader = openSync(auditLogPath, constants.O_RDONLY | constants.O_NONBLOCK);
  const clock = new ManualClock();
  const log = openAuditLog({ auditLogPath, auditPolicyFile }, { clock, logger: nullLogger })!;
  log.write('fits');
  const first = log.written();
  log.write('x'.repeat(2 ** 21));
  const second = log.written();
  t.ok(await first);
  log.write('queued');
  const third = log.written();
  clock.advance(4_999);
  t.same([log.isBehind(), log.problem()], [false, undefined], 'it is only slow');
  clock.advance(1);
  t.match([log.isBehind(), log.problem()], [true, /too slowly/]);
  t.doesNotThrow(() => log.throwIfFailing());
  closeSync(reader);
  t.strictSame(await Promise.all([second, third]), [false, false]);
  t.match([log.isBehind(), log.problem()], [false, /EPIPE/]);
  await log.close();
});
