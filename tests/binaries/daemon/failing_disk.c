/* Preloaded into hsmd: the file $DISK gets what a disk would have of hsm.redb. While the file $FAILING exists, syncs fail,
 * and as on Linux the pages written before them stay in the cache and never reach the disk. */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE = 4096, PAGES = 1 << 16 };
static char dirty[PAGES];

static int is_store(int file) {
    char link[64], path[4096] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(link, path, sizeof path - 1) > 0 && strstr(path, "hsm.redb");
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t offset) {
    if (is_store(file))
        for (size_t page = offset / PAGE; page * PAGE < offset + length; page++) dirty[page] = 1;
    return syscall(SYS_pwrite64, file, bytes, length, offset);
}

int fdatasync(int file) {
    int fails = !access(getenv("FAILING"), F_OK);
    if (is_store(file)) {
        struct stat status;
        int disk = open(getenv("DISK"), O_WRONLY);
        if (!fails && (fstat(file, &status) || ftruncate(disk, status.st_size))) abort();
        for (off_t page = 0; !fails && page < PAGES; page++) {
            char bytes[PAGE];
            if (dirty[page]) syscall(SYS_pwrite64, disk, bytes, pread(file, bytes, PAGE, page * PAGE), page * PAGE);
        }
        memset(dirty, 0, sizeof dirty);
        close(disk);
    }
    errno = EIO;
    return -fails;
}
