/** The command line, without starting a cluster. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommanderError, type Command } from 'commander';
import t from 'tap';
import { InvariantError } from '../base/assert';
import { packageRoot } from '../base/node/package-info';
import { storeError } from '../store';
import { advertisedAddress } from '../runtime/apiserver/advertised';
import { byteSize } from './flags/parsers';
import { unusedReplicaFlags, unusedServeFlags } from './flags/unused-flags';
import { buildProgram } from './program';
import { CommandError, describeFailure } from '../base/failure';
import { renderTable } from '../base/table';

// Commands look for a cluster in the working directory, where `npm start` may have left one.
t.chdir(t.testdir());

t.test('an API server is named to the cluster by an address that others reach', (t) => {
  const address = { netmask: '', mac: '', cidr: null, address: '10.0.0.7' };
  const inside = { ...address, address: '127.0.0.1', family: 'IPv4' as const, internal: true };
  const outside = { ...address, family: 'IPv4' as const, internal: false };
  const interfaces = { lo: [inside], eth0: [outside] };
  t.equal(advertisedAddress('127.0.0.1:1', interfaces), undefined);
  t.same(advertisedAddress('10.0.0.9:1', interfaces), { host: '10.0.0.9', port: 1 });
  t.same(advertisedAddress('0.0.0.0:1', interfaces), { host: '10.0.0.7', port: 1 });
  t.equal(advertisedAddress('[::]:1', interfaces), undefined, 'none of this family');
  t.end();
});

/** Parses without running: what commander says about a command line. */
async function parseError(args: readonly string[]): Promise<string> {
  const said: string[] = [];
  const quiet = (command: Command): void => {
    command
      .exitOverride()
      .configureOutput({ writeErr: (text) => said.push(text), writeOut: () => undefined });
    if (command.commands.length === 0) command.action(() => undefined);
  };
  const program = buildProgram();
  for (const child of program.commands) {
    quiet(child);
    for (const grandchild of child.commands) quiet(grandchild);
  }
  program
    .exitOverride()
    .configureOutput({ writeErr: (text) => said.push(text), writeOut: () => undefined });
  try {
    await program.parseAsync([...args], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode !== 0) return said.join('');
  }
  return '';
}

t.test('a request for the version or for help succeeds', async (t) => {
  const lines = ['-V', 'replica --version', 'up --port 1 -V', 'etcd --name a --version'];
  lines.push('--version -o json');
  lines.push('run -h', 'help run', 'explore s.yaml --help', 'run -- node --version -h');
  for (const line of lines) t.equal(await parseError(line.split(' ')), '', line);
});

t.test('a wrong flag is refused in one sentence that names it', async (t) => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['up --bogus', /unknown option '--bogus'/],
    ['up --replica 3', /unknown option '--replica'\n.*--replicas/],
    ['up --replicas 2', /--replicas.*'2' is invalid. Must be 1, 3, 5 or 7/],
    ['up --replicas three', /'three' is invalid/],
    ['up --apiservers 17', /--apiservers.*from 0 to 16/],
    ['up --storage mysql', /--storage.*Allowed choices are keelson, etcd/],
    ['apiserver --etcd-servers a:1', /--etcd-servers.*http:\/\/host:port/],
    ['up --port 65536', /--port.*from 0 to 65535/],
    ['init --members a=h:1 --members b=h:2', /Give --members once/],
    ['up --port -1', /--port/],
    ['up --bind-address a/b', /--bind-address.*IP address or a host name/],
    ['up --tls-san a,,b', /--tls-san/],
    ['up --log-level loud', /--log-level.*Allowed choices are debug, info, warn, error/],
    ['up --watch-progress-notify-interval 5', /duration such as 5s/],
    ['up --watch-progress-notify-interval 99ms', /from 100ms to 24h/],
    ['up --backup-interval 60', /--backup-interval.*such as 30m/],
    ['up --backup-interval 500ms', /from 1s to 365d/],
    ['serve --data-dir d --backup-interval 0s', /from 1s to 365d/],
    ['up --backup-keep 0', /--backup-keep.*from 1/],
    ['up --memory --backup-dir b', /--memory.*cannot be used with.*--backup-dir/],
    ['up --memory --no-backups', /--memory.*cannot be used with.*--no-backups/],
    ['run --version 1.34 -- false', /takes no arguments\n.*--kubernetes-version/],
    ['--version 1.34 run -- false', /takes no arguments/],
    ['up -d --version 1.34', /takes no arguments/],
    ['run pytest -q --version', /takes no arguments/],
    ['run --kubernetes 1.34 pytest --version', /takes no arguments/],
    ['run --kubernetes=1.34 pytest --version', /takes no arguments/],
    ['run --bogus pytest --version', /takes no arguments/],
    ['run --bogus --version -- false', /takes no arguments/],
    ['kv --data-dir d put key -V', /takes no arguments/],
    ['kv put key -V', /takes no arguments/],
    ['snapshot save file --password -Vx', /a value that starts with -V/],
    ['run psql -h db', /options first/],
    ['explore s.yaml ./operator --help', /options first/],
    ['up extra', /too many arguments/],
    ['upp', /unknown command 'upp'/],
    ['transfer-leadership --to R_1', /--to.*lower-case/],
    ['transfer-leadership now', /too many arguments/],
    ['transfer-leadership -o table', /--output.*Allowed choices are text, json/],
    ['status -o yaml', /--output.*Allowed choices are table, json/],
    ['status --endpoints 127.0.0.1', /--endpoints.*host:port/],
    ['kv get --revision 0', /--revision.*integer from 1/],
    ['kv list --limit x', /--limit/],
    ['kv list --sort-by size', /--sort-by.*key, version, create, modify or value/],
    ['kv list --order up', /--order.*ascend or descend/],
    ['kv put key', /missing required argument 'value'/],
    ['kv compact 0', /Must be an integer from 1 to/],
    ['replica --name a --quota-bytes 2kB', /at least 1048576 bytes/],
    ['kv put key value --lease 12', /--lease.*16 lower-case hex/],
    ['kv frobnicate', /unknown command 'frobnicate'/],
    ['lease grant 9000000001', /integer from 1 to 9000000000/],
    ['lease revoke abc', /'id'.*16 lower-case hex/],
    ['replica', /required option '--name <name>' not specified/],
    ['replica --name A_B', /--name.*lower-case/],
    ['replica --name a --members a=1', /--members/],
    ['replica --name a --members a=h:1,a=h:2', /must be unique/],
    ['replica --name a --cluster-id 12', /--cluster-id.*16 lower-case hex/],
    ['apiserver --listen 6443', /--listen.*host:port/],
    ['up --authorization-mode ABAC', /--authorization-mode.*Allowed choices are RBAC, AlwaysAllow/],
    ['up --feature-gates A=true,B', /--feature-gates.*NAME=true or NAME=false, but got "B"/],
    ['up --anonymous-auth no', /--anonymous-auth.*Must be true or false/],
    ['apiserver --service-account-issuer a', /--service-account-issuer.*https URL/],
  ];
  for (const [line, expected] of cases) {
    const message = await parseError(line.split(' '));
    t.match(message, expected, line);
    t.match(message, /^keelson: /, line);
    t.notMatch(message, / {4}at /, line);
  }
});

t.test('right flags are taken', async (t) => {
  const lines = [
    'up --replicas 5 --apiservers 2 --data-dir x --port 0 --kubeconfig f --no-restart',
    'up --bind-address :: --tls-san a,b --tls-san 10.0.0.1 --log-format json',
    'up --storage=etcd --etcd-servers=http://a:1,https://[::1]:2 --etcd-cafile f',
    'migrate --from keelson:a --to https://b:1 --begin-anew --etcd-cafile f',
    'status -o json --endpoints a:1,[::1]:2 --ca a --cert b --key c --peer-name d',
    'kv list --prefix /registry --keys-only --data-dir d',
    'kv list --prefix=/registry --limit 3 -o json --revision 7',
    'kv list --sort-by=MODIFY --order=DESCEND --limit 1',
    'kv list --prefix a --count-only --revision 7',
    'kv get key --serializable --insecure-plaintext --endpoints a:1',
    'kv delete --prefix /a',
    'kv del /a',
    'up --backup-dir b --backup-interval 1h30m --backup-keep 7',
    'serve --data-dir d --backup-dir b --backup-interval 7d',
    'kv compact 7 -o json',
    'up --watch-progress-notify-interval 10m',
    'up --quota-bytes 1048576 --compaction-keep-revisions 0',
    'kv watch --prefix /a --revision 3',
    'kv watch /a --previous --no-put --no-delete',
    'kv put key value --lease 0123456789abcdef',
    'replica --name n1 --members n1=h:1,n2=h:2 --cluster-id 0123456789abcdef --profile fast',
    'apiserver --no-cache --listen 127.0.0.1:0',
    'up --authorization-mode AlwaysAllow --anonymous-auth=false',
    'apiserver --service-account-issuer https://a --service-account-key-file x',
    'apiserver --help',
  ];
  for (const line of lines) t.equal(await parseError(line.split(' ')), '', line);
});

t.test('flags that others make ineffective are named', (t) => {
  const warningFor = (line: string): string | undefined => {
    const [name, ...args] = line.split(' ');
    const command = buildProgram().commands.find((each) => each.name() === name)!;
    command.parseOptions(args);
    return name === 'serve' ? unusedServeFlags(command.opts()) : unusedReplicaFlags(command.opts());
  };
  const cases = {
    'replica --member-dir d --cert c --join': /--members is not set: --join, --member-dir, --cert$/,
    'replica --members a=h:1 --insecure-plaintext --ca c': /--insecure-plaintext is set: --ca$/,
    'serve --apiservers 0 --api-listen h:1 --anonymous-auth false':
      /is 0: --api-listen, --anonymous-auth$/,
  };
  for (const [line, expected] of Object.entries(cases)) t.match(warningFor(line), expected, line);
  const effective = [
    'replica --client-cert-optional',
    'replica --members a=h:1 --member-dir d --ca c',
    'serve --apiservers 0 --self-heal',
    'serve --token-file f',
  ];
  for (const line of effective) t.equal(warningFor(line), undefined, line);
  t.end();
});

t.test('failures are sentences; only bugs say that they are', (t) => {
  t.equal(describeFailure(new CommandError('So it is.')), 'So it is.');
  t.equal(describeFailure(storeError('STORE_STOPPED', 'It stopped')), 'It stopped');
  t.equal(
    describeFailure(Object.assign(new Error('EACCES: no'), { code: 'EACCES' })),
    'EACCES: no',
  );
  t.match(describeFailure(new TypeError('x is not a function')), /this is a bug in keelson/);
  t.match(describeFailure(new InvariantError('a fact holds')), /this is a bug in keelson/);
  t.equal(describeFailure('odd'), 'odd');
  t.end();
});

t.test('sizes have decimal or binary units', (t) => {
  const size = byteSize(1);
  t.same(['2GiB', '2 gib', '2Gi', '2147483648'].map(size), Array(4).fill(2 ** 31));
  t.same(['1.5GB', '1500M'].map(size), [1.5e9, 1.5e9]);
  for (const text of ['', '0', '-1GB', '2iB', '1,5GB', '1.2.3GB', '2GBs', '99999TiB']) {
    t.throws(() => size(text), /Must be a size/, text);
  }
  t.end();
});

t.test('tables line up', (t) => {
  t.equal(
    renderTable([
      ['name', 'role'],
      ['replica-1', 'leader'],
    ]),
    'name       role\nreplica-1  leader\n',
  );
  const keys = ['key', '日本語', 'e\u0301', '🙂'];
  t.equal(
    renderTable(keys.map((key) => [key, '1'])),
    'key     1\n日本語  1\ne\u0301       1\n🙂      1\n',
    'by the columns that a character takes',
  );
  t.end();
});

t.test('help lists each command on one line of at most 80 columns', (t) => {
  const program = buildProgram();
  for (const group of [program, ...program.commands].filter((each) => each.commands.length > 0)) {
    const sections = group.helpInformation().split('\nOptions:\n')[1]!.trimEnd().split('\n\n');
    const lines = sections.slice(1).flatMap((section) => section.split('\n').slice(1));
    t.same(
      lines.map((line) => line.split(' ')[2]),
      [
        ...group
          .createHelp()
          .visibleCommands(group)
          .filter((each) => each.name() !== 'help')
          .map((command) => command.name()),
        'help',
      ],
      group.name(),
    );
  }
  t.end();
});

t.test('help describes the product as package.json does, and groups the commands', (t) => {
  const program = buildProgram();
  const manifest = readFileSync(join(packageRoot(), 'package.json'), 'utf8');
  const { description } = JSON.parse(manifest) as { description: string };
  t.equal(program.description(), `${description}.`);
  t.match(program.helpInformation(), /^Use the store:\n {2}kv .*\n {2}lease /m);
  t.notMatch(program.helpInformation(), /^Commands:/m, 'each command has a group');
  t.end();
});

t.test('the help of the servers is grouped, and fits 80 columns', (t) => {
  const servers = buildProgram().commands.filter((each) =>
    /^(up|serve|apiserver)$/.test(each.name()),
  );
  for (const command of servers) {
    const help = command
      .configureHelp({ ...command.configureHelp(), helpWidth: 80 })
      .helpInformation();
    t.same(
      help.split('\n').filter((line) => line.length > 80),
      [],
      command.name(),
    );
    t.match(help, /^Access:\n {2}--token-file/m, command.name());
  }
  t.end();
});
