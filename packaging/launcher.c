/* A wheel cannot contain links. This program stands in for one: it runs the hsmd in its own directory under its own
 * name, and hsmd runs the program of that name. */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int main(int argc, char **argv) {
    static char self[PATH_MAX], shared[PATH_MAX + sizeof "hsmd"];
    if (argc < 1 || readlink("/proc/self/exe", self, sizeof self - 1) < 0) {
        perror("/proc/self/exe");
        return 127;
    }
    int directory = (int)(strrchr(self, '/') + 1 - self);
    snprintf(shared, sizeof shared, "%.*shsmd", directory, self);
    argv[0] = self;
    execv(shared, argv);
    perror(shared);
    return 127;
}
