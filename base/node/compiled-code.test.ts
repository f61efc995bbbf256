/** The code cache serves the next start, and never changes what runs. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';

const loader = join(__dirname, 'compiled-code.js');

/** Runs the file in a process of its own, and returns what it prints. */
function start(path: string): string {
  const script = `require(${JSON.stringify(loader)}).runWithCompiledCode(process.argv[1], 'test')`;
  const args = ['-e', script, path];
  return execFileSync(process.execPath, args, { encoding: 'utf8' });
}

function cacheIn(directory: string): string {
  const [name, ...others] = readdirSync(directory).filter((each) => each.endsWith('.cache'));
  if (name === undefined || others.length > 0) throw new Error('Cannot find one cache');
  return join(directory, name);
}

t.test('a file runs from its code cache, unless that is damaged or stale', (t) => {
  const directory = t.testdir({ 'main.js': 'exports.x = 1; console.log("a", __filename);' });
  const path = join(directory, 'main.js');
  t.equal(start(path), `a ${path}\n`);
  const cache = cacheIn(directory);
  const written = statSync(cache);
  t.equal(start(path), `a ${path}\n`);
  t.equal(statSync(cache).ino, written.ino, 'the second start takes what is there');

  const bytes = readFileSync(cache);
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 9) ^ 1, bytes.length - 9);
  writeFileSync(cache, bytes);
  t.equal(start(path), `a ${path}\n`, 'damage is not run');
  t.not(statSync(cache).ino, written.ino, 'and does not stay');

  // V8 itself tells sources apart by their length alone.
  writeFileSync(path, 'exports.x = 1; console.log("b", __filename);');
  utimesSync(path, 1, 1);
  t.equal(start(path), `b ${path}\n`, 'another file of the same length is compiled');
  t.end();
});

t.test('a file runs where the cache cannot be written', (t) => {
  const directory = t.testdir({ 'main.js': 'console.log("a");' });
  const path = join(directory, 'main.js');
  const name = `main.js.test-${process.version}-${process.arch}.cache`;
  mkdirSync(join(directory, name, 'in-the-way'), { recursive: true });
  t.equal(start(path), 'a\n');
  t.same(readdirSync(directory).sort(), ['main.js', name], 'and leaves nothing');
  t.end();
});

t.test('a failed start writes no cache', (t) => {
  const directory = t.testdir({ 'main.js': 'process.exit(1);' });
  t.throws(() => start(join(directory, 'main.js')));
  t.same(readdirSync(directory), ['main.js']);
  t.end();
});

t.test('a run that changes the flags of V8 writes no cache', (t) => {
  const code = 'require("node:v8").setFlagsFromString("--heap-growing-percent=100");';
  const directory = t.testdir({ 'main.js': code });
  start(join(directory, 'main.js'));
  t.same(readdirSync(directory), ['main.js']);
  t.end();
});

t.test('only its owner may write the cache, whatever the umask', (t) => {
  const directory = t.testdir({ 'main.js': 'process.umask(0);' });
  start(join(directory, 'main.js'));
  t.equal(statSync(cacheIn(directory)).mode & 0o777, 0o644);
  t.end();
});
