/* Preloaded into hsmd: while the file $STALLED exists, a sync does not return. */
#define _GNU_SOURCE
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int fdatasync(int file) {
    while (!access(getenv("STALLED"), F_OK)) usleep(10000);
    return syscall(SYS_fdatasync, file);
}
