/** One table of what a member can meet at its start and stop, for all four forms. */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { reserveAddress } from '../../base/test-support/free-ports';
import { pollUntil } from '../../base/test-support/wait';
import { FORMS, type Form, type FormName, type Member, type Settings } from './forms';

const root = t.testdir();

/** One form in one condition, with the members `a` and `b`. By default `a` starts alone. */
class Scene {
  readonly #started: Member[] = [];
  readonly #addresses: Readonly<Record<'a' | 'b', string>>;
  readonly name: FormName;
  readonly form: Form;
  readonly root = fs.mkdtempSync(join(root, 'scene-'));
  /** The own directory of `a`. */
  readonly directory: string;
  /** Settings for a cluster of both. */
  readonly both: Pick<Settings, 'members'>;

  constructor(name: FormName, members: Readonly<Record<'a' | 'b', string>>) {
    this.name = name;
    this.form = FORMS[name];
    this.#addresses = members;
    this.both = { members };
    this.directory = this.form.directoryIn(join(this.root, 'a'));
  }

  async start(changes: Partial<Settings> = {}): Promise<Member> {
    const { name = 'a' } = changes;
    const members = { [name]: this.#addresses[name as 'a' | 'b'] };
    const path = join(this.root, name);
    const settings = { name, members, path, cluster: 'one', hasRun: false, ...changes };
    const member = await this.form.start(settings);
    member.ended.catch(() => undefined);
    this.#started.push(member);
    return member;
  }

  /** Starts, increments and stops. Resolves with the count. */
  async run(changes?: Partial<Settings>): Promise<number> {
    const member = await this.start(changes);
    return member.increment().finally(member.stop);
  }

  /** Rejects with what fails the start, or ends the member later. */
  async outcome(changes?: Partial<Settings>): Promise<void> {
    const member = await this.start(changes);
    await member.ended.finally(() => Promise.allSettled([member.stop()]));
  }

  /** Founds the cluster of both. Resolves with `a` and `b`, at the count 1. */
  async found(): Promise<readonly [Member, Member]> {
    const members = await Promise.all([
      this.start(this.both),
      this.start({ ...this.both, name: 'b' }),
    ]);
    await members[0].increment();
    return members;
  }

  /** Moves entries of the directory away. Returns how to put them back. */
  remove(...names: string[]): () => void {
    const aside = fs.mkdtempSync(join(this.root, 'aside-'));
    const pairs = names.map((it, i) => [join(this.directory, it), join(aside, `${i}`)] as const);
    for (const [own, kept] of pairs) fs.renameSync(own, kept);
    return () => {
      for (const [own, kept] of pairs) {
        fs.rmSync(own, { recursive: true, force: true });
        fs.renameSync(kept, own);
      }
    };
  }

  /** Copies the directory. Returns how to put the copy in its place. */
  copy(): () => void {
    const copy = fs.mkdtempSync(join(this.root, 'copy-'));
    fs.cpSync(this.directory, copy, { recursive: true });
    return () => {
      fs.rmSync(this.directory, { recursive: true, force: true });
      fs.cpSync(copy, this.directory, { recursive: true });
    };
  }

  /** Undefined if the directory is missing. */
  entries(): string[] | undefined {
    return fs.existsSync(this.directory) ? fs.readdirSync(this.directory) : undefined;
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#started.map((member) => member.stop()));
  }
}

async function whileTaken(address: string, run: () => Promise<unknown>): Promise<void> {
  await using server = createServer((socket) => socket.destroy());
  await once(server.listen(Number(address.split(':')[1]), '127.0.0.1'), 'listening');
  await run();
}

/** The error of a directory that cannot be used. The libraries give it a code. */
function unusable({ name }: Scene, message: RegExp): { message: RegExp } {
  const isLibrary = name === 'openStore' || name === 'startRaftNode';
  return { message, ...(isLibrary && { code: 'RAFT_DIRECTORY_UNUSABLE' }) };
}

const LOST = /keelson has stopped working there/;

/** The copy is taken before the member's last `starts` starts. */
function oldCopy(starts: number, reason: RegExp): Condition {
  return async (t, scene) => {
    const again = { ...scene.both, hasRun: true };
    const [a, b] = await scene.found();
    await a.stop();
    const putCopy = scene.copy();
    for (let n = 0; n < starts; n++) await scene.run(again);
    const putLatest = scene.copy();
    putCopy();
    await t.rejects(scene.outcome(again), unusable(scene, /old copy/));
    t.match(fs.readFileSync(join(scene.directory, 'rejected'), 'utf8'), reason);
    await b.stop();
    await t.rejects(scene.start(again), unusable(scene, /old copy/), 'while its peer is down');
    putLatest();
    await scene.start({ ...again, name: 'b' });
    t.equal(await scene.run(again), starts + 2, 'the latest directory still serves');
  };
}

/** Some forms take from the directory what `changes` contradict. */
function otherIdentity(changes: Partial<Settings>, obeying: readonly FormName[]): Condition {
  return async (t, scene) => {
    await scene.run();
    const other = scene.run({ ...changes, path: join(scene.root, 'a'), hasRun: true });
    const isObeyed = obeying.includes(scene.name);
    if (isObeyed) t.equal(await other, 2, 'the stored identity counts');
    else await t.rejects(other, unusable(scene, /belongs to/));
    t.equal(await scene.run({ hasRun: true }), isObeyed ? 3 : 2);
  };
}

type Condition = (t: Test, scene: Scene) => Promise<void>;

const CONDITIONS: Readonly<Record<string, Condition>> = {
  'a second member in the directory is rejected, until the first has stopped': async (t, scene) => {
    const first = await scene.start();
    const locked = new RegExp(`locked by process ${process.pid}`);
    await t.rejects(scene.start(), unusable(scene, locked));
    t.equal(await first.increment(), 1);
    await Promise.all([first.stop(), first.stop(), first.ended]);
    t.equal(scene.entries()?.includes('lock'), false);
    t.equal(await scene.run({ hasRun: true }), 2);
  },

  "another member's directory is never mixed up": otherIdentity({ name: 'b' }, ['etcd']),

  "nor is another cluster's": otherIdentity({ cluster: 'two' }, ['etcd', 'openStore']),

  "a user's own file named lock is left as it is": async (t, scene) => {
    fs.mkdirSync(scene.directory, { recursive: true });
    fs.writeFileSync(join(scene.directory, 'lock'), 'mine');
    await t.rejects(scene.start(), unusable(scene, /lock is in the way|it has "lock"/));
    t.strictSame(scene.entries(), ['lock']);
    t.equal(fs.readFileSync(join(scene.directory, 'lock'), 'utf8'), 'mine');
  },

  'a member that has run never starts empty, and its data can return': async (t, scene) => {
    await scene.run();
    for (const names of [['wal', scene.form.state], ['.']]) {
      const putBack = scene.remove(...names);
      // `keelson etcd` learns only under the lock that the member has run.
      const before = scene.entries() ?? (scene.name === 'etcd' ? [] : undefined);
      const lost = /is missing.* restore|has run.* mount them|"bootstrap" is false/;
      await t.rejects(scene.start({ hasRun: true }), unusable(scene, lost), names.join());
      t.strictSame(scene.entries(), before);
      putBack();
    }
    t.equal(await scene.run({ hasRun: true }), 2);
  },

  'a founder that has lost its directory stops beside its peer': async (t, scene) => {
    const [a] = await scene.found();
    await a.stop();
    const putBack = scene.remove('.');
    await t.rejects(scene.outcome(scene.both), unusable(scene, /already started once|rejects/));
    putBack();
    t.equal(await scene.run({ ...scene.both, hasRun: true }), 2);
  },

  'a copy from before its last start stops for good': oldCopy(1, /but had reached/),

  'so does one from before several starts': oldCopy(2, /stale incarnation/),

  'the latest directory is to be kept if a copy has started more often': async (t, scene) => {
    const again = { ...scene.both, hasRun: true };
    const [a, b] = await scene.found();
    await a.stop();
    const putLatest = scene.copy();
    // Its starts reach no peer, so only the last one's count does.
    await b.stop();
    await (await scene.start(again)).stop();
    const [copy] = await Promise.all([scene.start(again), scene.start({ ...again, name: 'b' })]);
    await copy.increment();
    await copy.stop();
    putLatest();
    const keep =
      /^This member has been started more .* latest directory.* keep it: delete .*rejected/;
    await t.rejects(scene.outcome(again), unusable(scene, keep));
    const next = await scene.start(again).catch((error: unknown) => error);
    t.match(next, unusable(scene, keep), 'at the next start');
    t.match(String(next), join(scene.directory, 'rejected'));
    t.notMatch(String(next), 'go back to copies');
  },

  'a taken port leaves nothing of a first start, and all of an earlier one': async (t, scene) => {
    const address = await reserveAddress();
    await whileTaken(address, () => t.rejects(scene.start({ members: { a: address } }), /in use/));
    if (scene.name === 'etcd') t.notOk(fs.existsSync(join(scene.root, 'a')), 'no data directory');
    else t.strictSame(scene.entries(), []);
    await scene.run();
    const own = scene.both.members['a']!;
    await whileTaken(own, () => t.rejects(scene.start({ hasRun: true }), /in use/));
    t.equal(await scene.run({ hasRun: true }), 2);
  },

  'a disk that fails during the start leaves the lock free, and the data': async (t, scene) => {
    await scene.run();
    const putBack = scene.remove('wal');
    fs.symlinkSync('wal', join(scene.directory, 'wal'));
    await t.rejects(scene.start({ hasRun: true }), /(ELOOP|EEXIST).*\/a\/(keelson\/)?wal/);
    putBack();
    t.equal(await scene.run({ hasRun: true }), 2);
  },

  'a first start ends with its directory, and goes on from what a kill leaves': async (
    t,
    scene,
  ) => {
    const waiting = t.rejects(scene.outcome(scene.both), unusable(scene, LOST));
    const last = scene.name === 'startRaftNode' ? 'snapshot' : 'member.json';
    const startPeer = () => scene.start({ ...scene.both, name: 'b' });
    // A store's founder writes that file only once its peer responds.
    const peer = last === 'snapshot' ? undefined : startPeer();
    await pollUntil(() => scene.entries()?.includes(last) === true);
    const putBack = scene.remove('.');
    await waiting;
    t.notOk(fs.existsSync(scene.directory));
    putBack();
    fs.writeFileSync(join(scene.directory, 'lock'), 'process 1, killed\n');
    const [a] = await Promise.all([scene.start(scene.both), peer ?? startPeer()]);
    t.equal(await a.increment(), 1);
  },

  'a member whose directory is replaced stops, and leaves the new one alone': async (t, scene) => {
    const member = await scene.start();
    await member.increment();
    const putBack = scene.remove('.');
    fs.mkdirSync(scene.directory);
    await t.rejects(member.ended, LOST);
    await Promise.allSettled([member.stop()]);
    t.strictSame(scene.entries(), []);
    putBack();
    t.equal(await scene.run({ hasRun: true }), 2);
  },

  'a stop just after a loss fails a server, and no program': async (t, scene) => {
    const member = await scene.start();
    await member.increment();
    scene.remove('.');
    const isServer = scene.name === 'replica' || scene.name === 'etcd';
    await (isServer ? t.rejects(member.stop(), LOST) : t.resolves(member.stop()));
  },
};

for (const [title, condition] of Object.entries(CONDITIONS)) {
  t.test(title, (t) => {
    // The forms spend most of their time in waits.
    t.jobs = 4;
    for (const name of Object.keys(FORMS) as FormName[]) {
      t.test(name, async (t) => {
        const scene = new Scene(name, { a: await reserveAddress(), b: await reserveAddress() });
        await condition(t, scene).finally(() => scene.close());
      });
    }
    t.end();
  });
}
