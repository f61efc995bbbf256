/**
 * Runs a large file with V8's code cache from an earlier start. Compilation takes most of the
 * startup time. Unlike `module.enableCompileCache`, this leaves the other modules of the process
 * alone, which may be a user's.
 *
 * The cache is stored beside the file, and only its owner may write it, whatever the umask:
 *
 *     0   f64   the file's modification time, in ms
 *     8   u32   crc32 of the rest: V8 itself does not notice damage
 *     12  ...   compiled code, rejected by V8 if it is of another version or has other flags
 */
import {
  accessSync,
  constants as fileConstants,
  existsSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import { cachedDataVersionTag } from 'node:v8';
import { constants, Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const HEADER_BYTES = 12;

/** By then the startup code has been compiled; later, V8 would flush unused code. */
const KEEP_AFTER_MS = 5000;

/**
 * Runs an ASCII-only CommonJS file, and returns its exports. Processes with the same `use` run the
 * same part of it, and share a cache.
 */
export function runWithCompiledCode(path: string, use: string): unknown {
  const cachePath = `${path}.${use}-${process.version}-${process.arch}.cache`;
  const changedMs = statSync(path).mtimeMs;
  const cachedData = readCompiled(cachePath, changedMs);
  const script = new Script(
    `(function (exports, require, module, __filename, __dirname) {${readFileSync(path, 'latin1')}\n})`,
    {
      filename: path,
      importModuleDynamically: constants.USE_MAIN_CONTEXT_DEFAULT_LOADER,
      ...(cachedData !== undefined && { cachedData }),
    },
  );
  if (cachedData === undefined || script.cachedDataRejected === true) {
    keepLater(() => writeCompiled(cachePath, changedMs, script));
  }
  const run = script.runInThisContext() as (...args: readonly unknown[]) => void;
  const loaded = { exports: {} };
  run(loaded.exports, createRequire(path), loaded, path, dirname(path));
  return loaded.exports;
}

function readCompiled(cachePath: string, changedMs: number): Buffer | undefined {
  let bytes: Buffer;
  try {
    bytes = readFileSync(cachePath);
  } catch {
    // The first start.
    return undefined;
  }
  if (bytes.length <= HEADER_BYTES || bytes.readDoubleLE(0) !== changedMs) return undefined;
  const compiled = bytes.subarray(HEADER_BYTES);
  return crc32(compiled) === bytes.readUInt32LE(8) ? compiled : undefined;
}

/** Writes to a temporary name first, since several processes may write at the same time. */
function writeCompiled(cachePath: string, changedMs: number, script: Script): void {
  const aside = `${cachePath}.${String(process.pid)}`;
  try {
    accessSync(dirname(cachePath), fileConstants.W_OK);
    const compiled = script.createCachedData();
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeDoubleLE(changedMs, 0);
    header.writeUInt32LE(crc32(compiled), 8);
    // A file that exists already would keep its mode.
    writeFileSync(aside, Buffer.concat([header, compiled]), { mode: 0o644, flag: 'wx' });
    renameSync(aside, cachePath);
  } catch {
    // A read-only package directory or a full disk: each start then compiles again.
    // Some, such as the zip files of Yarn, reject even the removal of a file that is absent.
    if (existsSync(aside)) rmSync(aside, { force: true });
  }
}

function keepLater(keep: () => void): void {
  const tag = cachedDataVersionTag();
  const once = (): void => {
    clearTimeout(timer);
    process.off('exit', once);
    // A failed start has compiled too little, and a valid cache is never replaced.
    const hasFailed = Number(process.exitCode ?? 0) !== 0;
    // After a change of V8's flags, the next start would reject the cache.
    if (!hasFailed && cachedDataVersionTag() === tag) keep();
  };
  const timer = setTimeout(once, KEEP_AFTER_MS).unref();
  process.once('exit', once);
}
