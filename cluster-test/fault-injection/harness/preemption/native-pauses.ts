/**
 * Pauses native threads at random, through a preloaded C library: those of libuv, LevelDB and V8 as
 * well as the ones that run JavaScript. A thread pauses around locks and system calls, and at
 * whatever instruction a timer on its own CPU time interrupts. `script-pauses.ts` explains rests.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileShared } from '../../../../testing/faults/disk/c-compiler';

const SOURCE = String.raw`
#define _GNU_SOURCE
#undef _FORTIFY_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>

long syscall(long number, ...);

#define ODDS 16
#define SHORTEST_NS 100000
#define DOUBLINGS 7
#define REST_FACTOR 100
#define TIMER_NS 20000000
#define TIMER_SIGNAL (SIGRTMAX - 3)
#define LOCAL static __thread __attribute__((tls_model("initial-exec")))

/* Zero while the fault is off. */
static volatile uint32_t *seed;
static uint32_t threads;
LOCAL uint64_t state;

static uint32_t draw(void) {
  state = state * 6364136223846793005u + 1442695040888963407u;
  return state >> 33;
}

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000000ll + now.tv_nsec;
}

/* Returns how long it took, which on busy cores is much longer than planned. */
static int64_t pause_thread(void) {
  int saved = errno;
  int64_t start = now_ns();
  int64_t least = SHORTEST_NS << draw() % DOUBLINGS, length = least + draw() % least;
  nanosleep(&(struct timespec){ 0, length }, NULL);
  errno = saved;
  return now_ns() - start;
}

static void pause_unless_resting(int64_t *rests_until) {
  if (now_ns() >= *rests_until) *rests_until = pause_thread() * REST_FACTOR + now_ns();
}

static void on_timer(int signal) {
  LOCAL int64_t rests_until;
  if (*seed != 0) pause_unless_resting(&rests_until);
}

/* The timer runs only while its thread does, so it rarely interrupts a waiting system call. */
static void enrol_thread(void) {
  int saved = errno;
  state = (uint64_t)*seed << 32 | __sync_add_and_fetch(&threads, 1);
  struct sigevent event = { .sigev_notify = SIGEV_THREAD_ID, .sigev_signo = TIMER_SIGNAL };
  event._sigev_un._tid = syscall(SYS_gettid);
  timer_t timer;
  if (timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &timer) == 0)
    timer_settime(timer, 0, &(struct itimerspec){ { 0, TIMER_NS }, { 0, TIMER_NS } }, NULL);
  errno = saved;
}

static void maybe_pause(int64_t *rests_until) {
  if (!seed || *seed == 0) return;
  if (state == 0) enrol_thread();
  if (draw() % ODDS == 0) pause_unless_resting(rests_until);
}

__attribute__((constructor)) static void attach(void) {
  const char *path = getenv("KEELSON_PREEMPTION");
  int fd = path ? syscall(SYS_openat, AT_FDCWD, path, O_RDONLY) : -1;
  void *page = mmap(NULL, sizeof *seed, PROT_READ, MAP_SHARED, fd, 0);
  if (page == MAP_FAILED) abort();
  syscall(SYS_close, fd);
  seed = page;
  sigaction(TIMER_SIGNAL, &(struct sigaction){ .sa_handler = on_timer, .sa_flags = SA_RESTART }, 0);
}

/* Each of these takes at most six integers or pointers, so one signature forwards them all. */
#define PAUSE_AROUND(name) \
  long paused_##name(long a, long b, long c, long d, long e, long f) __asm__(#name); \
  long paused_##name(long a, long b, long c, long d, long e, long f) { \
    static long (*next)(long, long, long, long, long, long); \
    LOCAL int64_t rests_until; \
    if (!next) next = dlsym(RTLD_NEXT, #name); \
    maybe_pause(&rests_until); \
    long result = next(a, b, c, d, e, f); \
    maybe_pause(&rests_until); \
    return result; \
  }

PAUSE_AROUND(pthread_mutex_lock) PAUSE_AROUND(pthread_mutex_unlock)
PAUSE_AROUND(epoll_pwait) PAUSE_AROUND(accept4) PAUSE_AROUND(close)
PAUSE_AROUND(read) PAUSE_AROUND(pread64) PAUSE_AROUND(write) PAUSE_AROUND(writev)
PAUSE_AROUND(pwrite64) PAUSE_AROUND(fsync) PAUSE_AROUND(fdatasync)
PAUSE_AROUND(open64) PAUSE_AROUND(rename) PAUSE_AROUND(unlink)
`;

/** The library of one cluster, and the switch that all its processes share. */
export class NativePauses {
  /** The variables that load the library; empty if it cannot be compiled here. */
  readonly environment: Readonly<Record<string, string>>;
  readonly #switch: string;

  /** Compiles the library into `directory`. */
  constructor(directory: string) {
    const library = join(directory, 'preemption.so');
    this.#switch = join(directory, 'preemption');
    writeFileSync(this.#switch, Uint32Array.of(0));
    const isCompiled = compileShared(SOURCE, library) === undefined;
    this.environment = isCompiled ? { LD_PRELOAD: library, KEELSON_PREEMPTION: this.#switch } : {};
  }

  /** Starts the pauses, or ends them with 0. Writes in place, since the file is memory-mapped. */
  setSeed(seed: number): void {
    writeFileSync(this.#switch, Uint32Array.of(seed), { flag: 'r+' });
  }
}
