/**
 * Compares the outcomes of a case. A finding excuses a difference only if it names that difference:
 * the same program or path, the same privilege, and the same direction. Pure.
 */
import { posix } from 'node:path';
import type { Case } from './cases';

/** What became of a Pod. */
export interface Outcome {
  /** Why a container did not start. */
  readonly failure?: string | undefined;
  /** The probe's lines. */
  readonly output: string;
  readonly findings: readonly string[];
}

export interface Verdict {
  readonly compared: number;
  readonly explained: number;
  readonly problems: readonly string[];
}

interface Difference {
  readonly action: string;
  readonly path: string;
  readonly runc: string;
  readonly keelson: string;
}

/** Why a start may fail: a mount point, or the program. */
const CAUSES = [/read-only|not a directory/i, /exec .*not permitted/];
const NET_ADMIN = 1 << 12;
const OF_ONE_USER: Readonly<Record<string, string>> = {
  ping: 'ping gets no raw socket',
  chown: 'chown changes no owner',
  setpriv: 'setpriv cannot switch',
};

function resultsOf({ output }: Outcome): ReadonlyMap<string, string> {
  return new Map([...output.matchAll(/^(.*)=(.*)$/gm)].map(([, step = '', is = '']) => [step, is]));
}

/** `hasRealUsers` says what the Pod should have, so that losing them is no excuse. */
export function judge(
  given: Case,
  runc: Outcome,
  keelson: Outcome,
  hasRealUsers: boolean,
): Verdict {
  if (runc.failure !== undefined || keelson.failure !== undefined) {
    const isSame = CAUSES.some((cause) =>
      [runc, keelson].every(({ failure = '', output }) => cause.test(failure) && output === ''),
    );
    const problem = `runc: ${runc.failure ?? 'starts'}; keelson: ${keelson.failure ?? 'starts'}`;
    return { compared: 1, explained: 0, problems: isSame && !given.isOrdinary ? [] : [problem] };
  }
  const expected = resultsOf(runc);
  const found = resultsOf(keelson);
  // One user sees itself as the owner of everything. What it may do is still compared.
  const steps = [...expected.keys()].filter((step) => hasRealUsers || !/^(stat|groups)/.test(step));
  const differences = steps.flatMap((step) => {
    const [action = '', path = ''] = step.split(' ');
    const both = { runc: expected.get(step) ?? '', keelson: found.get(step) ?? 'missing' };
    return both.runc === both.keelson ? [] : { action, path, ...both };
  });
  const unexplained = differences.filter((each) => {
    const patterns = [
      ...ofPrivileges(each, found.get('id')),
      ...(hasRealUsers ? [] : ofOneUser(each, given, expected)),
    ];
    return !patterns.some((pattern) =>
      keelson.findings.some((text) => new RegExp(pattern).test(text)),
    );
  });
  const isFalseAlarm = (text: string): boolean =>
    given.isOrdinary === true ||
    (/could not change (.*?)\. /.exec(text)?.[1]?.split(', ') ?? []).some(
      (path) => !differences.some((each) => each.path === path),
    );
  const problems = [
    ...unexplained.map(
      (each) => `${each.action} ${each.path}: runc ${each.runc}, keelson ${each.keelson}`,
    ),
    ...keelson.findings.filter(isFalseAlarm).map((text) => `false alarm: ${text}`),
  ];
  return { compared: steps.length, explained: differences.length - unexplained.length, problems };
}

/** `identity` is that of keelson's container, which a program without its privileges keeps. */
function ofPrivileges(
  { action, path, runc, keelson }: Difference,
  identity = keelson,
): readonly string[] {
  if (path === '.' || (action === 'pwd' && keelson === runc.replace(/\S+/, '/')))
    return ['The container starts in /,'];
  if (action === 'mknod' && keelson === 'no') return ['mknod cannot create devices'];
  if (!/^(id$|\/)/.test(action) || !runc.includes(':') || !keelson.includes(':')) return [];
  if (keelson !== identity) return [];
  const [uid, gid, set = ''] = runc.split(':');
  const [ownUid, ownGid, ownSet = ''] = keelson.split(':');
  if (uid !== ownUid) return [`${action} runs without .*set-user-ID`];
  if (gid !== ownGid) return [`${action} runs without .*set-group-ID`];
  const wanted = parseInt(set, 16);
  const held = parseInt(ownSet, 16);
  if ((held & ~wanted) !== 0) return [];
  if (uid !== '0') return [`${action} runs without its file capability`];
  return (wanted ^ held) === NET_ADMIN ? ['securityContext.capabilities.add'] : [];
}

function ofOneUser(
  { action, path, runc, keelson }: Difference,
  { spec }: Case,
  expected: ReadonlyMap<string, string>,
): readonly string[] {
  if (keelson === 'no') return [OF_ONE_USER[action] ?? []].flat();
  if (runc !== 'no' || keelson === 'missing' || path === '') return [];
  const [workingDir = '/'] = expected.get('pwd')?.split(' ') ?? [];
  const file = withoutLinks(posix.resolve(workingDir, path));
  // The last mount hides the others, so a finding about those is no excuse.
  const mount = [...(spec.containers[0]?.volumeMounts ?? [])]
    .sort((a, b) => a.mountPath.split('/').length - b.mountPath.split('/').length)
    .findLast(({ mountPath }) => `${file}/`.startsWith(`${withoutLinks(mountPath)}/`));
  if (mount === undefined)
    return /write|chmod/.test(action) ? [`^false-pass.*could not change (.* )?${file}[,.]`] : [];
  const { name, mountPath, readOnly } = mount;
  if (spec.volumes?.find((each) => each.name === name)?.emptyDir !== undefined)
    return readOnly === true && action !== 'read' ? [] : ['owns every file of its volumes'];
  return action === 'read' ? [`^false-pass.*could not read key of the mount at ${mountPath}:`] : [];
}

function withoutLinks(path: string): string {
  return path.replace(/^\/var\/run/, '/run').replace(/^\/linked/, '/data');
}
