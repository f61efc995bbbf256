/**
 * The options of bubblewrap that build a container's file system.
 *
 * A mount point cannot be created in a read-only folder. So the root is a tmpfs, and the host is
 * bound into it piece by piece: a folder as a whole, unless something below it is added or
 * hidden, and otherwise entry by entry.
 */
import { lstatSync, readdirSync, readlinkSync, type Dirent } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { createBelow, isWithin, realPathOf, statOf } from '../paths';
import type { Mount } from '../volumes';

/** What a container sees. All paths are absolute. */
export interface View {
  /** Outer mounts come first. */
  readonly mounts: readonly Mount[];
  /** The options of bubblewrap for one mount. */
  readonly bind: (mount: Mount) => readonly string[];
  /** Paths of the host that must stay visible. No mount may replace them. */
  readonly required: readonly string[];
  /** Paths of the host that stay visible in a folder that the container has to itself. */
  readonly wanted: readonly string[];
  readonly hidden: readonly string[];
  /** The caller's home folder. The container has it to itself, unless it is wanted as a whole. */
  readonly home: string;
  /** Created if they are missing. */
  readonly folders: readonly string[];
}

/** A volume, or a part of the host that shows through a volume or a private folder. */
type Layer = Mount | { readonly target: string; readonly source?: undefined };

/** Folders that each container has to itself. The host's hold the sockets of agents and daemons. */
const PRIVATE = ['/tmp', '/var/tmp', '/run'];

/** Throws if a mount would replace the image's command, or lead out of its volume. */
export function fileSystemOptions(view: View): readonly string[] {
  const named = [...view.wanted, ...view.required];
  const isHomeWanted = named.map(realPathOf).includes(realPathOf(view.home));
  const own = [...PRIVATE, tmpdir(), ...(isHomeWanted || !statOf(view.home) ? [] : [view.home])]
    .map(realPathOf)
    .filter((each) => each !== '/' && statOf(each)?.isDirectory() !== false);
  const mounts = withRealTargets(view.mounts, own);
  const folders = view.folders.map((folder) => realTargetOf(folder, own, mounts));
  const targets = mounts.map((each) => each.target);
  const required = view.required.flatMap(spellingsOf);
  const replaced = mounts.find(({ target, isFile }) => isFile && required.includes(target));
  if (replaced !== undefined) {
    throw new Error(`The mount at ${replaced.target} would replace the image's command.`);
  }
  const hidden = view.hidden
    .flatMap(spellingsOf)
    .filter((path) => !required.some((each) => isWithin(each, path)));
  const kept = new Set([
    ...required.flatMap((path) => entriesLeadingTo(path, [...own, ...targets])),
    ...view.wanted.flatMap(spellingsOf).flatMap((path) => entriesLeadingTo(path, own)),
    ...named.flatMap(linksIn).flatMap((path) => entriesLeadingTo(path, own)),
  ]);
  const shown = [...kept].filter((path) => ![...own, ...targets, ...hidden].includes(path));
  // Each entry of a folder costs a mount, so a mount point that the host has is used as it is.
  const missing = [
    ...folders.filter((folder) => statOf(folder) === undefined),
    ...mounts.flatMap(({ target, isFile }) =>
      statOf(target)?.isDirectory() === !isFile ? [] : target,
    ),
  ];
  const omitted = ['/proc', '/dev', ...own, ...hidden, ...shown, ...missing];
  const layers: Layer[] = [...mounts, ...shown.map((target) => ({ target }))];
  layers.sort((a, b) => a.target.length - b.target.length);
  return [
    ...entryOptions('/', omitted),
    ['--proc', '/proc'],
    ['--dev', '/dev'],
    ...own.flatMap((each) => ['--dir', each]),
    ...layers.flatMap((layer, index) =>
      layerOptions(layer, layers.slice(0, index), { ...view, omitted }),
    ),
    ...folders.flatMap((folder) => (createInVolume(folder, layers) ? [] : ['--dir', folder])),
  ].flat();
}

function withRealTargets(mounts: readonly Mount[], own: readonly string[]): readonly Mount[] {
  const real: Mount[] = [];
  for (const mount of mounts)
    real.push({ ...mount, target: realTargetOf(mount.target, own, real) });
  return real;
}

/** Follows the host's links, such as `/var/run`, as far as the container sees the host. */
function realTargetOf(path: string, own: readonly string[], mounts: readonly Mount[]): string {
  const covered = [...own, '/proc', '/dev', ...mounts.map((each) => each.target)];
  let target = '/';
  for (const name of path.split('/')) {
    const isCovered = covered.some((folder) => isWithin(target, folder));
    target = isCovered ? join(target, name) : realPathOf(join(target, name));
  }
  return target;
}

/** A link, and what it leads to. */
function spellingsOf(path: string): readonly string[] {
  return [join(realPathOf(dirname(path)), basename(path)), realPathOf(path)];
}

/** Every link that is followed on the way to `path`, such as `~/.nix-profile`. */
function linksIn(path: string): readonly string[] {
  const parent = dirname(path);
  if (parent === path || statOf(path) === undefined) return [];
  const entry = join(realPathOf(parent), basename(path));
  const isLink = lstatSync(entry, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  if (!isLink) return linksIn(parent);
  return [...linksIn(parent), entry, ...linksIn(resolve(dirname(entry), readlinkSync(entry)))];
}

/** In each of `folders` above `path`, the entry that holds it: a script needs its neighbours. */
function entriesLeadingTo(path: string, folders: readonly string[]): readonly string[] {
  if (statOf(path) === undefined) return [];
  return folders
    .filter((folder) => path !== folder && isWithin(path, folder))
    .map((folder) =>
      // Its entries are shared with daemons.
      folder === '/run' ? path : join(folder, relative(folder, path).replace(/\/.*/s, '')),
    );
}

function layerOptions(
  layer: Layer,
  earlier: readonly Layer[],
  { bind, omitted }: View & { readonly omitted: readonly string[] },
): readonly string[] {
  const { target } = layer;
  const isFile = layer.source === undefined ? !statOf(target)?.isDirectory() : layer.isFile;
  const isInVolume = createInVolume(target, earlier, isFile ? 'file' : 'folder');
  if (layer.source !== undefined) return bind(layer);
  if (lstatSync(target).isSymbolicLink() && !isInVolume) {
    return ['--symlink', readlinkSync(target), target];
  }
  if (!hasBelow(target, omitted)) return ['--ro-bind', target, target];
  return ['--tmpfs', target, ...entryOptions(target, omitted)];
}

/**
 * Creates `path` if it is in a volume, and returns whether it is. bubblewrap would follow a link in
 * the volume, and cannot write to a read-only one.
 */
export function createInVolume(
  path: string,
  layers: readonly Layer[],
  kind: 'file' | 'folder' = 'folder',
): boolean {
  const outer = layers.findLast((each) => isWithin(path, each.target));
  if (outer?.source === undefined) return false;
  const inner = relative(outer.target, path);
  if (outer.isSealed === true && statOf(join(outer.source, inner)) === undefined) {
    throw new Error(`Cannot create ${path}: the volume at ${outer.target} is read-only.`);
  }
  // A container may have replaced the source with a link, but not the folder that confines it.
  const { source, confinedTo = source } = outer;
  if (confinedTo === source || !isWithin(source, confinedTo)) createBelow(source, inner, kind);
  else createBelow(confinedTo, join(relative(confinedTo, realPathOf(source)), inner), kind);
  return true;
}

function entryOptions(folder: string, omitted: readonly string[]): readonly string[] {
  return entriesOf(folder).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (omitted.includes(path)) return [];
    if (entry.isSymbolicLink()) return ['--symlink', readlinkSync(path), path];
    if (hasBelow(path, omitted)) return ['--dir', path, ...entryOptions(path, omitted)];
    return statOf(path) === undefined ? [] : ['--ro-bind-try', path, path];
  });
}

function hasBelow(folder: string, paths: readonly string[]): boolean {
  return paths.some((path) => path !== folder && isWithin(path, folder));
}

function entriesOf(folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // The caller may not read it, so the container may not either.
    return [];
  }
}
