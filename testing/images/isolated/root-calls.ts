/**
 * A seccomp filter under which root's calls to change an owner or its own id succeed, and do
 * nothing. They would fail, because a container has only one id, and images such as nginx's would
 * not start. The intended owner of a file can use it, since each user owns all files. Pure.
 */

interface Calls {
  /** `AUDIT_ARCH_*` of linux/audit.h. */
  readonly architecture: number;
  /** By the capability that they need: the `chown` family; `setuid`; `setgid` and `setgroups`. */
  readonly numbers: Readonly<Record<string, readonly number[]>>;
}

const CALLS: Readonly<Record<string, Calls>> = {
  x64: {
    architecture: 0xc000003e,
    numbers: { CHOWN: [92, 93, 94, 260], SETUID: [105], SETGID: [106, 116] },
  },
  arm64: {
    architecture: 0xc00000b7,
    numbers: { CHOWN: [54, 55], SETUID: [146], SETGID: [144, 159] },
  },
};

const LOAD = 0x20;
const JUMP_IF_EQUAL = 0x15;
const RETURN = 0x06;
const NUMBER_OFFSET = 0;
const ARCHITECTURE_OFFSET = 4;
const ALLOW = 0x7fff0000;
const ERRNO_ZERO = 0x00050000;

/** In classic BPF. Undefined if no call is affected. */
export function rootCallFilter(capabilities: readonly string[], arch: string): Buffer | undefined {
  const { architecture = 0, numbers = {} } = CALLS[arch] ?? {};
  const calls = capabilities.flatMap((each) => numbers[each] ?? []);
  if (calls.length === 0) return undefined;
  return Buffer.concat([
    instruction(LOAD, ARCHITECTURE_OFFSET),
    instruction(JUMP_IF_EQUAL, architecture, { otherwise: calls.length + 1 }),
    instruction(LOAD, NUMBER_OFFSET),
    ...calls.map((call, index) => instruction(JUMP_IF_EQUAL, call, { skip: calls.length - index })),
    instruction(RETURN, ALLOW),
    instruction(RETURN, ERRNO_ZERO),
  ]);
}

function instruction(code: number, operand: number, { skip = 0, otherwise = 0 } = {}): Buffer {
  const bytes = Buffer.from([code, 0, skip, otherwise, 0, 0, 0, 0]);
  bytes.writeUInt32LE(operand, 4);
  return bytes;
}
