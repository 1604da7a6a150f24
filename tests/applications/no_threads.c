/* Preloaded into a program: no thread starts, as under an RLIMIT_NPROC of 0, which does not bind root. */
#include <errno.h>

int pthread_create(void *thread, const void *attributes, void *(*start)(void *), void *argument) { return EAGAIN; }
