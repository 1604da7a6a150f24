/* Uses the library from every place where a C program may: exit handlers, destructors, small stacks and coroutines.
 * Each line is a place and the first return value that was not the expected one, or 0. The arguments: the library and a
 * PIN. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>

typedef unsigned long number;
typedef struct { number type; void *value; number length; } attribute;

/* Numbers in the list of functions. */
enum { INITIALIZE = 0, FINALIZE = 1, SLOTS = 4, OPEN = 12, CLOSE = 13, LOGIN = 18, DESTROY = 22 };
enum { SIGN_INIT = 42, SIGN = 43, GENERATE = 58 };

/* What C++ compilers call for a thread_local object. */
extern int __cxa_thread_atexit_impl(void (*)(void *), void *, void *);
extern void *__dso_handle;

static number (**functions)(number, ...);
static char *pin;
static pthread_key_t specific;

static number work(void) {
    number slot, slots = 1, session, key, result, bytes = 32, length = 32;
    attribute generate = {0x350, NULL, 0}, hmac = {0x251, NULL, 0}, size = {0x161, &bytes, sizeof bytes};
    unsigned char mac[32];
    if ((result = functions[SLOTS](1, &slot, &slots))) return result;
    if ((result = functions[OPEN](slot, 6UL, NULL, NULL, &session))) return result;
    if ((result = functions[LOGIN](session, 1UL, pin, strlen(pin)))) return result;
    if ((result = functions[GENERATE](session, &generate, &size, 1UL, &key))) return result;
    if ((result = functions[SIGN_INIT](session, &hmac, key))) return result;
    if ((result = functions[SIGN](session, "data", 4UL, mac, &length))) return result;
    /* A failure, which is logged. */
    if ((result = functions[DESTROY](session, 0UL)) != 0x82) return result | 1;
    return functions[CLOSE](session);
}

static void use(void *place) {
    number result = functions[FINALIZE](0);
    if (!result) result = functions[INITIALIZE](0);
    printf("%s %#lx\n", (char *)place, result ? result : work());
}

static void *with_destructors(void *unused) {
    /* Made between the first call and the first connection, so that it outlives only some of the library's values. */
    number slots;
    functions[SLOTS](1, NULL, &slots);
    __cxa_thread_atexit_impl(use, "thread_local", &__dso_handle);
    pthread_setspecific(specific, "pthread_key");
    use("thread");
    return unused;
}

static void *plain(void *place) {
    use(place);
    return NULL;
}

static void on_thread(void *(*start)(void *), void *argument, size_t stack) {
    pthread_t thread;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    /* Some systems have a higher minimum. */
    while (pthread_attr_setstacksize(&attributes, stack)) stack *= 2;
    if (pthread_create(&thread, &attributes, start, argument)) exit(5);
    pthread_join(thread, NULL);
}

static void coroutine(void) { use("coroutine"); }

/* The stack has the size of OpenSSL's asynchronous jobs. The memory below it is inaccessible, so an overflow crashes. */
static void on_coroutine(void) {
    size_t guard = 1 << 20, size = 32 << 10;
    char *memory = mmap(NULL, guard + size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    ucontext_t caller, callee;
    if (memory == MAP_FAILED || mprotect(memory, guard, PROT_NONE) || getcontext(&callee)) exit(6);
    callee.uc_stack = (stack_t){.ss_sp = memory + guard, .ss_size = size};
    callee.uc_link = &caller;
    makecontext(&callee, coroutine, 0);
    swapcontext(&caller, &callee);
}

static void at_exit(void) { use("atexit"); }

__attribute__((destructor)) static void at_unload(void) {
    if (functions) printf("destructor %#lx\n", functions[FINALIZE](0));
}

int main(int count, char **arguments) {
    if (count != 3) return 2;
    atexit(at_exit);
    void *library = dlopen(arguments[1], RTLD_NOW);
    if (!library) _Exit(3);
    char *list;
    ((number(*)(char **))dlsym(library, "C_GetFunctionList"))(&list);
    functions = (number(**)(number, ...))(list + sizeof(void *));
    pin = arguments[2];
    if (functions[INITIALIZE](0)) _Exit(4);
    use("main");
    on_coroutine();
    pthread_key_create(&specific, use);
    on_thread(with_destructors, NULL, 2 << 20);
    /* Also those just above the sizes at which a call stays on its thread. */
    size_t kib[] = {64, 128, 208, 784};
    for (int at = 0; at < 4; at++) on_thread(plain, "stack", kib[at] << 10);
    return 0;
}
