/* Preloaded into a program: appends the path of each file that it syncs to the file $SYNCED. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int fsync(int file) {
    char link[64], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    int log = open(getenv("SYNCED"), O_WRONLY | O_APPEND);
    if (log < 0 || readlink(link, path, sizeof path - 1) < 0 || dprintf(log, "%s\n", path) < 0) abort();
    return close(log);
}

int fdatasync(int file) { return fsync(file); }
