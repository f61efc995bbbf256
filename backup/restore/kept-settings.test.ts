/** The settings of a restored cluster outlast the old directory. */
import { readFileSync, realpathSync, renameSync, statSync, symlinkSync } from 'node:fs';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readStoredSettings, SETTINGS_FILE } from '../../setup/data-dir/settings-file';
import { readKeptSettings } from './kept-settings';

/** Not UTF-8, as a file from Windows may be. */
const KEYS = Buffer.from('\ufeffkeys', 'utf16le');

function open(t: Test) {
  const old = { conf: { keys: KEYS }, backups: { one: '' }, hook: '' };
  const root = realpathSync(t.testdir({ old, 'old-2': { policy: '' }, new: {}, volume: {} }));
  const at = (...names: string[]): string => join(root, ...names);
  const write = (flags: object): void =>
    writeFileSync(at('old', SETTINGS_FILE), JSON.stringify({ flags }));
  const restore = (from = 'old') => {
    const kept = readKeptSettings(at(from), at('old'));
    kept.writeTo(at('new'));
    return { ...kept, flags: readStoredSettings(at('new')).flags };
  };
  return { at, write, restore };
}

for (const from of ['old', 'moved']) {
  t.test(`paths inside the ${from} directory lead into the new one`, (t) => {
    const { at, write, restore } = open(t);
    const outside = { 'audit-policy-file': at('old-2', 'policy'), port: 1 };
    write({
      'encryption-provider-config': at('old', 'conf', 'keys'),
      'backup-dir': at('old', 'backups'),
      'audit-log-path': 'audit/log',
      ...outside,
    });
    renameSync(at('old'), at(from));
    const { flags, notes, warnings } = restore(from);
    t.strictSame(flags, {
      'encryption-provider-config': 'conf/keys',
      'backup-dir': 'backups',
      'audit-log-path': 'audit/log',
      ...outside,
    });
    t.strictSame(readFileSync(at('new', 'conf', 'keys')), KEYS);
    t.equal(statSync(at('new', 'conf', 'keys')).mode & 0o777, 0o600);
    t.ok(existsSync(at('new', 'audit')));
    t.match(notes, [`a copy of ${at(from)}`, `${at(from, 'backups')} was not copied`, /log in/]);
    t.strictSame(warnings, []);
    t.end();
  });
}

t.test('a file that a copy of the directory lacks is taken from the original', (t) => {
  const { at, write, restore } = open(t);
  write({ 'token-file': at('old', 'conf', 'keys') });
  renameSync(at('old', SETTINGS_FILE), at('old-2', SETTINGS_FILE));
  t.strictSame(restore('old-2').warnings, []);
  t.strictSame(readFileSync(at('new', 'conf', 'keys')), KEYS);
  rmSync(at('old'), { recursive: true });
  t.match(restore('old-2').warnings, [/keys is missing, so put it there before the start/]);
  t.end();
});

t.test('backups stay on their volume, and a file that can name others stays', (t) => {
  const { at, write, restore } = open(t);
  symlinkSync(at('volume'), at('old', 'link'));
  symlinkSync(at('old'), at('alias'));
  write({
    'backup-dir': 'link/backups',
    'authorization-webhook-config-file': 'hook',
    'token-file': at('alias', 'conf', 'keys'),
  });
  const { flags, warnings } = restore();
  t.strictSame(flags, {
    'backup-dir': at('volume', 'backups'),
    'authorization-webhook-config-file': at('old', 'hook'),
    'token-file': 'conf/keys',
  });
  t.match(warnings, [/webhook-config-file still points into/]);
  t.end();
});

t.test('each missing file is named, with the place where it belongs', (t) => {
  const { at, write, restore } = open(t);
  write({ 'audit-policy-file': '../old-2/policy', 'backup-dir': at('absent') });
  t.has(restore(), { lacksFiles: false });
  write({
    'encryption-provider-config': at('keys'),
    'token-file': '../tokens',
    'authorization-webhook-config-file': 'absent',
  });
  renameSync(at('old', SETTINGS_FILE), at('old', 'conf', SETTINGS_FILE));
  t.match(restore('old/conf'), {
    lacksFiles: true,
    warnings: [
      `encryption-provider-config names ${at('keys')}, which is missing. Put it back there before ` +
        `the start: ${at('old', 'conf', 'keys')} may be a copy`,
      `token-file names ${at('tokens')}, which is missing. Put it back there before the start.`,
      /webhook-config-file now names absent in the new directory.* is missing, so put it there/,
    ],
  });
  t.end();
});

t.test('an admission configuration is copied, unless it names another file', (t) => {
  const { at, write, restore } = open(t);
  const text = (source: string): string =>
    '{apiVersion: apiserver.config.k8s.io/v1, kind: AdmissionConfiguration, ' +
    `plugins: [{name: PodSecurity, ${source}}]}`;
  write({ 'admission-control-config-file': 'admission' });
  writeFileSync(at('old', 'admission'), text('path: hook'));
  t.match(restore().warnings, [/admission-control-config-file still points into/]);
  const whole = text(
    'configuration: {apiVersion: pod-security.admission.config.k8s.io/v1, ' +
      'kind: PodSecurityConfiguration}',
  );
  writeFileSync(at('old', 'admission'), whole);
  t.strictSame(restore().flags, { 'admission-control-config-file': 'admission' });
  t.equal(readFileSync(at('new', 'admission'), 'utf8'), whole);
  t.end();
});
