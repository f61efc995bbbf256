/**
 * Intercepts LevelDB's own syncs. A small library, preloaded into each replica, delays or fails
 * them on demand and records how much of each file is synced. That allows simulated power cuts:
 * after a SIGKILL, each file is truncated to its synced length, as if the rest had never left the
 * page cache. (`member-hook.ts` does the same for the log, without a compiler.)
 */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

/**
 * The library appends the inode and length of each synced file, as two 64-bit numbers, to a record
 * file. A control file with two 32-bit numbers sets the faults for syncs under a directory: the
 * delay in milliseconds, and whether they fail.
 */
const SOURCE = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

static int journal = -1;
static uint64_t last[2];
static volatile const uint32_t *orders = MAP_FAILED;

__attribute__((constructor)) static void begin(void) {
  journal = open(getenv("KEELSON_SYNCED"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  int fd = open(getenv("KEELSON_SYNC_ORDERS"), O_RDONLY | O_CLOEXEC);
  orders = mmap(NULL, 8, PROT_READ, MAP_SHARED, fd, 0);
  close(fd);
}

static int concerned(int fd) {
  if (orders == MAP_FAILED || (orders[0] == 0 && orders[1] == 0)) return 0;
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, path, sizeof path - 1) < 0) return 0;
  const char *state = getenv("KEELSON_STATE");
  return strncmp(path, state, strlen(state)) == 0;
}

static int noted(const char *name, int fd) {
  int (*sync)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
  if (concerned(fd)) {
    for (uint32_t ms = 0; ms < orders[0]; ms += 5) usleep(5000);
    if (orders[1] != 0) {
      errno = EIO;
      return -1;
    }
  }
  struct stat file;
  int known = fstat(fd, &file);
  int result = sync(fd);
  uint64_t entry[2] = { file.st_ino, file.st_size };
  if (result != 0 || known != 0 || (entry[0] == last[0] && entry[1] == last[1])) return result;
  if (write(journal, entry, sizeof entry) == sizeof entry) last[0] = entry[0], last[1] = entry[1];
  return result;
}

int fsync(int fd) { return noted("fsync", fd); }
int fdatasync(int fd) { return noted("fdatasync", fd); }
`;
const ENTRY_BYTES = 16;

/** The faults to inject into syncs. */
export interface SyncTrouble {
  /** Extra latency per sync. */
  readonly delayMs: number;
  readonly isFailing: boolean;
}

/** Controls the LevelDB syncs of all replicas of one cluster. */
export class StateSyncs {
  /** Why syncs cannot be intercepted here; undefined if they can. */
  readonly obstacle: string | undefined;
  readonly #directory: string;
  readonly #library: string;

  /** Compiles the library into `directory`, which also holds the record and control files. */
  constructor(directory: string) {
    this.#directory = directory;
    this.#library = join(directory, 'synced.so');
    this.obstacle = this.#compile();
  }

  /** The environment variables that preload the library into a replica. */
  environment(replica: string, stateDirectory: string): Readonly<Record<string, string>> {
    if (this.obstacle !== undefined) return {};
    if (!existsSync(this.#orders(replica))) this.trouble(replica, { delayMs: 0, isFailing: false });
    return {
      LD_PRELOAD: this.#library,
      KEELSON_SYNCED: this.#notes(replica),
      KEELSON_SYNC_ORDERS: this.#orders(replica),
      KEELSON_STATE: stateDirectory,
    };
  }

  /** Sets a replica's sync faults, including for syncs that are in progress. */
  trouble(replica: string, { delayMs, isFailing }: SyncTrouble): void {
    const orders = Buffer.alloc(8);
    orders.writeUInt32LE(delayMs);
    orders.writeUInt32LE(isFailing ? 1 : 0, 4);
    // Write in place, because the process has this file memory-mapped.
    const file = openSync(this.#orders(replica), constants.O_WRONLY | constants.O_CREAT, 0o600);
    writeSync(file, orders, 0, orders.length, 0);
    closeSync(file);
  }

  /** Truncates a dead replica's files to their synced lengths; returns the bytes lost. */
  forgetUnsynced(replica: string, stateDirectory: string): number {
    const synced = readNotes(this.#notes(replica));
    let lost = 0;
    for (const { path, ino, size } of filesIn(stateDirectory)) {
      const kept = synced.get(ino) ?? 0n;
      if (size <= kept) continue;
      truncateSync(path, Number(kept));
      lost += Number(size - kept);
    }
    return lost;
  }

  /** Marks all files of a replica as synced, after the harness has copied them. */
  trust(replica: string, stateDirectory: string): void {
    const entries = filesIn(stateDirectory).map(({ ino, size }) => {
      const entry = Buffer.alloc(ENTRY_BYTES);
      entry.writeBigUInt64LE(ino);
      entry.writeBigUInt64LE(size, 8);
      return entry;
    });
    appendFileSync(this.#notes(replica), Buffer.concat(entries));
  }

  #notes(replica: string): string {
    return join(this.#directory, `${replica}.synced`);
  }

  #orders(replica: string): string {
    return join(this.#directory, `${replica}.orders`);
  }

  #compile(): string | undefined {
    if (process.platform !== 'linux') return 'it needs Linux';
    writeFileSync(`${this.#library}.c`, SOURCE);
    const args = ['-O2', '-shared', '-fPIC', '-o', this.#library, `${this.#library}.c`, '-ldl'];
    try {
      execFileSync('cc', args, { stdio: 'pipe' });
      return undefined;
    } catch (error) {
      return `cannot compile the C library: ${(error as Error).message.split('\n')[0] ?? ''}`;
    }
  }
}

interface FoundFile {
  readonly path: string;
  readonly ino: bigint;
  readonly size: bigint;
}

function filesIn(directory: string): readonly FoundFile[] {
  // A member that was just added may not have created the directory yet.
  if (!existsSync(directory)) return [];
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.flatMap((name) => {
    const path = join(directory, name);
    const found = statSync(path, { bigint: true });
    return found.isFile() ? [{ path, ino: found.ino, size: found.size }] : [];
  });
}

function readNotes(path: string): ReadonlyMap<bigint, bigint> {
  const synced = new Map<bigint, bigint>();
  if (!existsSync(path)) return synced;
  const notes = readFileSync(path);
  for (let at = 0; at + ENTRY_BYTES <= notes.length; at += ENTRY_BYTES) {
    synced.set(notes.readBigUInt64LE(at), notes.readBigUInt64LE(at + 8));
  }
  return synced;
}
