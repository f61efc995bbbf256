/** Pulls from a real registry with real tools, of images that buildah and skopeo have written. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import type { Pod } from '../../../apiserver/controllers';
import { RealClock } from '../../../base/node';
import type { Clock } from '../../../base/ports/clock';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { removeFolder } from '../../command/remove-folder';
import { startKeelson } from '../../index';
import { clientOf, installKind, PODS } from '../../kind/test-support';
import { cacheArchive } from '../archive/image-cache';
import { programsLayer, savedEntries, tarOf } from '../archive/test-support';
import { describeCaller } from '../environment';
import { testAt } from '../test-support';
import { Puller } from './puller';
import { lacking, REGISTRY, startRegistry } from './test-support';
import { choosePullTool } from './tools';

const skip = lacking('docker-registry', 'skopeo', 'buildah', 'ip', 'zstd');
const folder = fs.mkdtempSync(join(tmpdir(), 'keelson-test-'));
const NEVER = new AbortController().signal;
let registry: Awaited<ReturnType<typeof startRegistry>>;

t.before(async () => {
  if (!skip) registry = await startRegistry(folder);
});
t.teardown(async () => {
  if (!skip) await registry.stop();
  removeFolder(folder);
});

function pullerOf(tool: string, variables = {}, clock: Clock = new RealClock()) {
  const cache = fs.mkdtempSync(join(folder, 'cache, a:b-'));
  const own = { KEELSON_PULL_TOOL: tool, XDG_CACHE_HOME: cache, ...variables };
  const env = { ...process.env, ...(!skip && registry.login), ...own };
  const puller = new Puller(choosePullTool(env, describeCaller({ env })), { env }, clock);
  const cached = () => fs.readdirSync(join(cache, 'keelson/images-2'));
  return { puller, cached, pull: (image: string) => puller.pull(image, NEVER) };
}

const textOf = ({ root }: { root: string }) => fs.readFileSync(join(root, 'text'), 'utf8');

function pushText(name: string, text: string, more = {}) {
  const config = { Entrypoint: [''], Cmd: ['sh', '-c', 'cat /text; echo; exec sleep 600'] };
  const image = savedEntries({ name: 'a:1', layers: [{ ...more, text }], config });
  fs.writeFileSync(join(folder, 'text.tar'), tarOf(image));
  return registry.push('docker-archive:text.tar', name);
}

void t.test('what buildah writes loads, in each format', { skip }, async (t) => {
  // Overlay storage, where it is possible, is what leaves link names in whiteouts.
  const storage = (driver: string) =>
    `--root ${driver} --runroot run-${driver} --storage-driver ${driver}`;
  const overlay = `unshare -m sh -c 'mkdir -p overlay; mount -t tmpfs none overlay; "$@"' sh`;
  const script = (buildah: string) => `set -e
    c=$(${buildah} from scratch); m=$(${buildah} mount $c)
    mkdir $m/d; for f in a b c d/old kept; do echo $f > $m/$f; done
    ${buildah} commit -q $c base
    c=$(${buildah} from --pull=false base); m=$(${buildah} mount $c)
    rm -r $m/a $m/b $m/c $m/d; mkdir $m/d; echo new > $m/d/new; ln $m/d/new $m/text
    ${buildah} commit -q $c app
    ${buildah} push -q app docker-archive:docker.tar:app:1
    ${buildah} push -q app oci-archive:oci.tar:app:1
    ${buildah} push -q --compression-format zstd:chunked app oci:chunked:app:1`;
  fs.writeFileSync(join(folder, 'build.sh'), script(`buildah ${storage('overlay')}`));
  await registry.sh(`${registry.enter} ${overlay} sh build.sh`);
  await registry.push('oci:chunked:app:1', 'chunked:1');
  const load = async (file: string) => {
    const env = { XDG_CACHE_HOME: fs.mkdtempSync(join(folder, 'cache-')) };
    return (await cacheArchive(file, { cwd: folder, env }))[0]!;
  };
  const images = await Promise.all([
    ...['docker.tar', 'oci.tar', 'chunked'].map(load),
    pullerOf(registry.tools.skopeo).pull(`${REGISTRY}/chunked:1`),
  ]);
  for (const image of images) {
    const files = fs.readdirSync(image.root, { recursive: true }).sort();
    t.same([textOf(image), ...files], ['new\n', 'd', 'd/new', 'kept', 'text']);
  }
});

for (const tool of ['skopeo', 'buildah', 'crane'] as const) {
  const name = `${tool} follows a tag, keeps a digest, and names its failure`;
  void t.test(name, { skip: skip || lacking(tool) }, async (t) => {
    const { pull, cached } = pullerOf(registry.tools[tool]);
    const repository = `${REGISTRY}/${tool}`;
    const first = await pushText(`${tool}:latest`, 'first');
    const [one, same] = await Promise.all([pull(repository), pull(`${repository}:latest`)]);
    t.same([textOf(one), one.pulledAs, same], ['first', `${repository}@${first}`, one]);
    await pushText(`${tool}:latest`, 'second');
    t.equal(textOf(await pull(repository)), 'second');
    const pinned = await pullerOf(registry.tools[tool]).pull(`${repository}:any@${first}`);
    t.same([textOf(pinned), pinned.name], ['first', `${repository}@${first}`]);
    await t.rejects(pull(`${repository}:absent`), {
      message: new RegExp(
        `^failed to pull and unpack image ".*:absent": ${tool}: .*manifest unknown`,
      ),
    });
    t.equal(cached().length, 2);
    const DOCKER_CONFIG = fs.mkdtempSync(join(folder, 'anonymous-'));
    fs.writeFileSync(join(DOCKER_CONFIG, 'config.json'), '{}');
    const anonymous = pullerOf(registry.tools[tool], { DOCKER_CONFIG });
    await t.rejects(anonymous.pull(repository), /authentication required/);
  });
}

void t.test("a container tool keeps the user's image of the same name", { skip }, async (t) => {
  const { buildah } = registry.tools;
  const name = `${REGISTRY}/own:1`;
  await registry.sh(`${buildah} commit -q --rm $(${buildah} from scratch) ${name}`);
  const list = () =>
    registry.sh(`${buildah} images -n --format '{{.ID}} {{.Name}}' | grep -v none`);
  const before = await list();
  const XDG_CACHE_HOME = fs.mkdtempSync(join(folder, 'shared-'));
  const pull = () => pullerOf(buildah, { XDG_CACHE_HOME }).pull(name);
  await t.rejects(pull(), /manifest unknown/);
  await pushText('own:1', 'published');
  t.same((await Promise.all([pull(), pull()])).map(textOf), ['published', 'published']);
  t.equal(await list(), before);
});

void t.test(
  'a mirror applies, and only what is not in the cache is downloaded',
  { skip },
  async (t) => {
    const { pull } = pullerOf(registry.tools.skopeo);
    const digest = await pushText('mirror/library/short:1', 'mirrored');
    const image = await pull('short:1');
    t.same([textOf(image), image.pulledAs], ['mirrored', `docker.io/library/short@${digest}`]);
    const dataOf = (each: string) =>
      join(registry.blobs, 'sha256', each.slice(7, 9), each.slice(7), 'data');
    const { layers } = JSON.parse(fs.readFileSync(dataOf(digest), 'utf8')) as {
      layers: [{ digest: string }];
    };
    fs.writeFileSync(dataOf(layers[0].digest), 'damaged');
    t.same(await pull('short:1'), image);
    fs.truncateSync(join(image.root, 'text'));
    await t.rejects(pull('short:1'), /skopeo: .*(digest|size)/i);
  },
);

void t.test('a tool that hangs is killed by a cancellation or the timeout', async (t) => {
  const tool = join(folder, 'crane');
  const script = `#!/bin/sh\n[ $1 = digest ] && echo sha256:0 && exit\necho > ${tool}.up; exec sleep 600`;
  fs.writeFileSync(tool, script, { mode: 0o755 });
  execFileSync('mkfifo', [`${tool}.up`]);
  const clock = new ManualClock();
  const { puller, pull, cached } = pullerOf(tool, {}, clock);
  const cancel = new AbortController();
  const cancelled = t.rejects(puller.pull('a', cancel.signal), /exit code 137/);
  const timedOut = t.rejects(pull('a'), /crane: it did not finish within 30 min/);
  await fs.promises.readFile(`${tool}.up`);
  cancel.abort();
  await cancelled;
  await fs.promises.readFile(`${tool}.up`);
  clock.advance(30 * 60_000);
  await timedOut;
  t.same(cached(), []);
  await t.rejects(pull('--help'), /invalid reference format/);
  const choose = (env: NodeJS.ProcessEnv) => choosePullTool(env, describeCaller({ env }));
  t.equal(choose({ PATH: folder, CONTAINER_TOOL: 'docker' }).name, 'crane');
  t.throws(() => choose({ PATH: '/absent' }), /needs one of skopeo, crane, docker/);
  t.throws(
    () => choose({ PATH: '/absent', CONTAINER_TOOL: 'podman' }),
    /"podman": it was not found/,
  );
  t.throws(() => choose({ KEELSON_PULL_TOOL: 'sh' }), /Set KEELSON_PULL_TOOL to one of/);
});

void t.test("a failure's message has no password or signature of a URL", async (t) => {
  const tool = join(fs.mkdtempSync(join(folder, 'failing-')), 'skopeo');
  const line = String.raw`time="now" level=fatal msg="Get \"https://blobs.test/a?sig=secret\": via http://me:secret@proxy.test:3128"`;
  fs.writeFileSync(tool, `#!/bin/sh\ncat >&2 <<'END'\n${line}\nEND\nexit 1`, { mode: 0o755 });
  await t.rejects(pullerOf(tool).pull('a'), {
    message: /: skopeo: Get "https:..blobs.test.a": via http:..proxy.test:3128$/,
  });
});

if (!skip) {
  testAt(
    t,
    'isolated',
    'a Pod recovers once its image is pushed, also after a reset',
    async (t) => {
      Object.assign(process.env, {
        ...registry.login,
        KEELSON_PULL_TOOL: registry.tools.skopeo,
        XDG_CACHE_HOME: folder,
      });
      await t.rejects(startKeelson({ pull: true, unknownImages: 'simulate' }), /both pulled and/);
      await t.rejects(startKeelson({ pull: true, imageLevel: 'shared' }), /needs the level/);
      const k = await startKeelson({ pull: true });
      t.teardown(() => k.stop());
      const spec = { containers: [{ name: 'c', image: 'late' }] };
      const pod = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'a', namespace: 'default' },
        spec,
      };
      const reach = (state: RegExp) =>
        k.waitFor(pod, (each: Pod) => state.test(JSON.stringify(each.status)), {
          timeoutMs: 60_000,
        });
      await k.apply(pod);
      await reach(/ErrImagePull.*manifest unknown|manifest unknown.*ErrImagePull/);
      const digest = await pushText(
        'mirror/library/late:latest',
        'late',
        programsLayer(['sh', 'cat', 'sleep']),
      );
      await k.clock.advance('5m');
      const { status } = await reach(/"ready":true/);
      t.equal(status.containerStatuses?.[0]?.imageID, `docker.io/library/late@${digest}`);
      t.notMatch(await (await k.fetch('/api/v1/events')).text(), /Simulated|imagePullPolicy/);
      await k.reset();
      await k.apply(pod);
      await reach(/"ready":true/);
    },
  );

  testAt(
    t,
    'isolated',
    'the variable makes kind pull, and a digest can be preloaded',
    async (t) => {
      const home = fs.mkdtempSync(join(folder, 'home-'));
      const programs = programsLayer(['sh', 'cat', 'sleep']);
      await pushText('kind:1', 'pulled', programs);
      const pinned = `${REGISTRY}/pinned:1@${await pushText('pinned:1', 'loaded', programs)}`;
      await registry.sh(`${registry.tools.buildah} pull -q --tls-verify=false ${pinned}`);
      const { kind } = await installKind(home, `--preload ${pinned}`, {
        ...registry.login,
        KEELSON_PULL: '1',
        KEELSON_PULL_TOOL: registry.tools.skopeo,
        CONTAINER_TOOL: registry.tools.buildah,
      });
      t.teardown(() => kind('delete cluster'));
      await kind('create cluster');
      const { runPod, send } = clientOf(home);
      await runPod('a', { image: `${REGISTRY}/kind:1` });
      await runPod('b', { image: pinned, imagePullPolicy: 'Never' });
      const log = (pod: string) => send(`${PODS}/${pod}/log?follow=true&limitBytes=6`);
      t.same([await log('a'), await log('b')], ['pulled', 'loaded']);
    },
  );
}
