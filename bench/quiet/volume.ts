/** An ext4 on a loop device, whose counter sees one member's writes and their metadata. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

/** The image is sparse. From 512 MiB on, ext4 has its usual blocks of 4 KiB. */
const IMAGE_BYTES = 1024 ** 3;
/** Otherwise the kernel would initialize the tables during the measurement. */
const EAGER = 'lazy_itable_init=0,lazy_journal_init=0';
const SECTOR_BYTES = 512;
const SECTORS_WRITTEN_FIELD = 6;

/** A mounted file system. It is removed when this process exits. */
export interface Volume {
  /** A path on it that does not exist yet. */
  readonly dataDir: string;
  /** Writes back what is cached, and returns the bytes that the device has been sent so far. */
  writtenBytes(): number;
}

/** Needs Linux and root. */
export function mountVolume(): Volume {
  const root = mkdtempSync(join(tmpdir(), 'keelson-quiet-'));
  const image = join(root, 'image');
  const mountPoint = join(root, 'mount');
  let isMounted = false;
  process.once('exit', () => {
    // The kernel frees the device once the last member has ended.
    if (isMounted) run('umount', '--lazy', mountPoint);
    rmSync(root, { recursive: true });
  });
  mkdirSync(mountPoint);
  writeFileSync(image, '');
  truncateSync(image, IMAGE_BYTES);
  run('mkfs.ext4', '-q', '-E', EAGER, image);
  run('mount', '-o', 'loop', image, mountPoint);
  isMounted = true;
  const device = basename(run('findmnt', '--noheadings', '--output=SOURCE', mountPoint));
  return {
    dataDir: join(mountPoint, 'data'),
    writtenBytes() {
      run('sync', '--file-system', mountPoint);
      const fields = readFileSync(`/sys/block/${device}/stat`, 'utf8').trim().split(/\s+/);
      return Number(fields[SECTORS_WRITTEN_FIELD]) * SECTOR_BYTES;
    },
  };
}

function run(command: string, ...args: string[]): string {
  return execFileSync(command, args, { encoding: 'utf8' }).trim();
}
