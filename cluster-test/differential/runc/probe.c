// The only program of the generated images. `sh -c 'ACTION PATH;...'` tries each action in a
// process of its own, and prints `ACTION PATH=RESULT`. An action that keelson recognizes by the
// name of a program, such as `ping`, has that name.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/capability.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#define IS(name) (strcmp(action, name) == 0)

static int say(int works) { return printf(works ? "yes" : "no"); }

// Leaves out NET_BIND_SERVICE, which the action `listen` shows to be needless.
static int print_identity(void) {
  struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
  struct __user_cap_data_struct data[2];
  syscall(SYS_capget, &header, data);
  return printf("%u:%u:%x", geteuid(), getegid(), data[0].permitted & ~(1u << CAP_NET_BIND_SERVICE));
}

static int print_groups(void) {
  gid_t groups[64];
  for (int at = 0, count = getgroups(64, groups); at < count; at++)
    if (groups[at] != getegid()) printf("%u,", groups[at]);
  return 0;
}

static int attempt(char *action, char *path) {
  struct stat file;
  char text[256] = "";
  struct sockaddr_in low = {AF_INET, htons(80), {htonl(INADDR_LOOPBACK)}};
  if (action[0] == '/') return say(execl(action, action, NULL) == 0);
  if (IS("id")) return print_identity();
  if (IS("groups")) return print_groups();
  if (IS("pwd")) return printf("%s %s", getcwd(text, sizeof text), getenv("HOME"));
  if (IS("ping")) return say(socket(AF_INET, SOCK_RAW, IPPROTO_ICMP) >= 0);
  if (IS("listen")) return say(!bind(socket(AF_INET, SOCK_STREAM, 0), (void *)&low, sizeof low));
  if (IS("setpriv")) return say(!setuid(77) && getuid() == 77);
  if (IS("chroot")) return say(!chroot("/"));
  if (IS("mknod")) return say(!mknod("/dev/shm/null", S_IFCHR | 0600, makedev(1, 3)));
  if (IS("read")) return read(open(path, O_RDONLY), text, 20) < 0 ? say(0) : printf("%s", text);
  if (IS("write")) return say(open(path, O_WRONLY | O_APPEND) >= 0);
  if (IS("chmod")) return say(!chmod(path, 0751));
  if (IS("chown")) {
    int own = creat("/dev/shm/own", 0600);
    return say(!fchown(own, 77, 77) && !fstat(own, &file) && file.st_uid == 77);
  }
  if (IS("create")) return say(!chdir(path) && mkstemp(strcpy(text, "newXXXXXX")) >= 0);
  if (IS("stat")) {
    struct statvfs mount;
    if (stat(path, &file) || statvfs(path, &mount)) return say(0);
    // The group and the special bits of a read-only folder that all can read have no effect.
    if (S_ISDIR(file.st_mode) && mount.f_flag & ST_RDONLY && (file.st_mode & 055) == 055)
      return printf("%u:%o", file.st_uid, file.st_mode & 0777);
    return printf("%u:%u:%o", file.st_uid, file.st_gid, file.st_mode);
  }
  if (IS("fill")) {
    return say(!chdir(path) && !mkdir("sub", 0755) && write(creat("key", 0600), "own", 3) == 3 &&
               !symlink("sub", "near") && !symlink("/srv", "far"));
  }
  abort();
}

int main(int count, char **words) {
  if (count < 3) return print_identity() < 0;
  for (char *step; (step = strsep(&words[2], ";"));) {
    printf("%s=", step);
    fflush(stdout);
    char *action = strsep(&step, " ");
    if (fork() == 0) exit(attempt(action, step) < 0);
    int status;
    if (wait(&status) < 0 || status != 0) return 1;
    puts("");
  }
}
