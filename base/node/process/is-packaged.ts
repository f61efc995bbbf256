/** Whether `process.execPath` runs the script that it is given. */
import { isBuiltin } from 'node:module';

/** The file of glibc's or musl's dynamic loader, such as `ld-linux-x86-64.so.2`. */
const LOADER = /\/ld(64)?(-[^/]*)?\.so[.\d]*$/;
/** Where the files of a compiled Bun program seem to be, on Unix and on Windows. */
const BUN_FILES = /^(\/\$bunfs\/|B:.~BUN)/;

/** Whether the executable is an application, which would run itself instead of a script. */
export function isPackaged(): boolean {
  if ('pkg' in process || '__nexe' in process) return true;
  if ('electron' in process.versions || 'nw' in process.versions) return true;
  if ('Bun' in globalThis) return BUN_FILES.test(process.argv[1] ?? '');
  return isBuiltin('node:sea') && process.getBuiltinModule('node:sea').isSea();
}

/** Whether Node.js was started through the dynamic loader, which `execPath` then names. */
export function isRunByLoader(): boolean {
  return LOADER.test(process.execPath);
}
