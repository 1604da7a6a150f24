/* Calls the library's functions at random, as a program with faults would: wrong handles, templates and order, missing
 * pointers, lengths that no memory has. Behind each piece of memory is a page that nobody may touch. The seed and the
 * keys that are there decide about the calls. It ends at the first one that reports a fault of the library itself.
 * The arguments: the library, a PIN, a seed, how many calls a thread makes, and how many threads. */
#include <dlfcn.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

typedef unsigned long number;
typedef number (*function)(number, ...);

/* The arguments of each function, in the order of the list: s slot, h session, o object, k type of mechanism,
 * m mechanism, d bytes and their length, b room for bytes and its length, t template and its length, f room for
 * objects, its length and their count, l room for a list and its length, i room for a struct, p room for a number, u
 * number, 0 null. */
static const char *const ARGUMENTS[] = {
    "0", "0", "i", "p", "ul", "si", "si", "sl", "ski", "sdp", "hd", "hdd", "su00p", "h", "s", "hi", "hb",
    "hdoo", "hud", "h", "htp", "hotp", "ho", "hop", "hot", "hot", "ht", "hf", "h", "hmo", "hdb", "hdb", "hb",
    "hmo", "hdb", "hdb", "hb", "hm", "hdb", "hd", "ho", "hb", "hmo", "hdb", "hd", "hb", "hmo", "hdb", "hmo",
    "hdd", "hd", "hd", "hmo", "hdb", "hdb", "hdb", "hdb", "hdb", "hmtp", "hmttpp", "hmoob", "hmodtp", "hmotp",
    "hd", "hd", "h", "h", "upp",
};
enum { FUNCTIONS = sizeof ARGUMENTS / sizeof *ARGUMENTS, PIECES = 64, PIECE = 4096, TRIES = 40, MOST_THREADS = 8 };
enum { INITIALIZE = 0, FINALIZE = 1, SLOTS = 4, MECHANISMS = 7, OPEN = 12, LOGIN = 18, FIND = 26, FIND_ALL = 27 };

/* What ends most of what there is: called less often. */
static const int ENDS[] = {0, 1, 13, 14, 19, 22, 28};

static const number ATTRIBUTES[] = {
    0,     1,     2,     3,     0x11,  0x86,  0x90,  0x100, 0x102, 0x103, 0x104, 0x105,      0x106,
    0x107, 0x108, 0x10a, 0x10c, 0x120, 0x121, 0x122, 0x123, 0x161, 0x162, 0x163, 0x170,      0x172,
    0x180, 0x181, 0x210, 0x211, 0x212, 0x80000000, 0x40000211, 0x40000212,
};
/* What templates within templates name. */
static const number PLAIN[] = {0, 1, 3, 0x100, 0x102, 0x104, 0x105, 0x161, 0x162, 0x90, 0x40000211};
/* What templates begin with, up to a zero: for pairs of each type, a secret key by its length, and one by its value. */
static const number BEGINNINGS[][4] = {{0x180}, {0x121, 0x122}, {0x161}, {0x102, 0x100, 0x11}, {0}};
static const number CLASSES[] = {1, 2, 3, 4}, TYPES[] = {0, 3, 0x10, 0x15, 0x1f}, LENGTHS[] = {16, 24, 32, 2048};
static const number KDF_PARTS[] = {4, 5, 6, 7};
static const unsigned char P256[] = {6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7}, EXPONENT[] = {1, 0, 1};

static function *functions;
static char *pin;
static long calls;
static number seed;
static int worked[FUNCTIONS];
static _Thread_local char *memory;
static _Thread_local int piece, called;
static _Thread_local uint64_t state;
static number slot, session, mechanisms[64], mechanism_count = 64, objects[32], object_count;

static number below(number limit) {
    state ^= state << 13, state ^= state >> 7, state ^= state << 17;
    return (state >> 11) % limit;
}

#define ANY(list) ((list)[below(sizeof(list) / sizeof *(list))])

/* So many bytes, with a forbidden page behind them. */
static char *room(number length) {
    char *end = memory + 2L * PIECE * (piece++ % PIECES) + PIECE;
    for (char *at = end - length; at < end; at++) *at = (char)below(256);
    return end - length;
}

static number value(number from) {
    number *place = (number *)room(sizeof from);
    *place = from;
    return (number)place;
}

static number some_length(void) { return below(4) ? below(65) : ANY(LENGTHS); }

/* Bytes and how many. Few have a length that is impossible, or are missing. */
static void bytes(number *arguments) {
    arguments[1] = some_length();
    arguments[0] = below(32) ? (number)room(arguments[1]) : 0;
    if (!below(64)) arguments[1] = -1UL - below(64);
}

static void attribute(number *place, number kind) {
    place[0] = kind;
    place[2] = sizeof(number);
    switch (below(16) ? place[0] : 0x11) {
    case 0: place[1] = value(ANY(CLASSES)); break;
    case 0x100: place[1] = value(ANY(TYPES)); break;
    case 0x121: case 0x161: place[1] = value(ANY(LENGTHS)); break;
    case 0x122: place[1] = (number)memcpy(room(3), EXPONENT, place[2] = 3); break;
    case 0x180: place[1] = (number)memcpy(room(10), P256, place[2] = 10); break;
    case 0x40000211: case 0x40000212:
        place[2] = below(16) ? below(3) * 3 * sizeof(number) : below(99);
        place[1] = (number)room(place[2]);
        if (place[2] % sizeof(number)) break;
        for (number at = 0; at + 3 <= place[2] / sizeof(number); at += 3) {
            attribute((number *)place[1] + at, ANY(PLAIN));
        }
        break;
    case 3: case 0x11: case 0x102: case 0x120: case 0x181: bytes(place + 1); break;
    default: *(char *)(place[1] = (number)room(place[2] = 1)) = (char)below(2);
    }
}

/* The parts of a message with a counter: mostly formats and bytes that are right. */
static number *kdf_parts(void) {
    number *parts = (number *)room(5 * 3 * sizeof(number));
    for (number *part = parts; part < parts + 15; part += 3) {
        part[0] = below(16) ? ANY(KDF_PARTS) : below(10);
        number format[] = {1 + below(2), 32}, is_length = part[0] == 7;
        part[2] = below(16) ? (is_length ? 16 : 8) : below(17);
        part[1] = below(32) ? (number)memcpy(room(16), format + !is_length, is_length ? 16 : 8) : 0;
    }
    return parts;
}

/* A mechanism with parameters that fit most of the time. Numbers that stand for pointers are pointers. */
static number mechanism(void) {
    number *place = (number *)room(3 * sizeof(number));
    place[0] = below(32) ? mechanisms[below(mechanism_count)] : below(0x2000);
    number parameters[6] = {0}, length = 0;
    switch (place[0]) {
    case 0x1087: case 0x80001087:
        parameters[0] = (number)room(parameters[1] = below(8) ? 12 : below(32));
        parameters[2] = 8 * parameters[1];
        if (!below(4)) parameters[1 + below(2)] = 0;
        parameters[5] = below(4) ? 128 : below(300), length = 48;
        bytes(parameters + 3);
        break;
    case 9: parameters[0] = 0x250, parameters[1] = 2, parameters[2] = 1, length = 40; break;
    case 0x1054:
        parameters[0] = 0x250, parameters[1] = 2, parameters[2] = 1;
        number oaep = (number)memcpy(room(40), parameters, 40);
        parameters[0] = 256, parameters[1] = oaep, length = 16;
        break;
    case 0xd: case 0xe: case 0x43: case 0x44: case 0x45: case 0x46: case 0x47:
        parameters[0] = below(2) ? 0x250 : 0x220, parameters[1] = below(4), parameters[2] = below(99), length = 24;
        break;
    case 0x1050:
        parameters[0] = below(8) ? 6 : below(9), length = 40;
        bytes(parameters + 2), bytes(parameters + 4);
        parameters[1] = parameters[3], parameters[3] = parameters[5];
        break;
    case 0x80000001:
        parameters[0] = below(2) ? 0x251 : 0x108a, parameters[1] = below(5), length = 24;
        parameters[2] = below(32) ? (number)kdf_parts() : 0;
        break;
    case 0x133: case 0x136: length = 8; break;
    case 0x1086: parameters[0] = below(4) ? 128 : below(300), length = 24; break;
    case 0x1082: case 0x1085: length = 16; break;
    }
    if (!below(16)) length = below(length + 1);
    place[1] = below(32) ? (number)memcpy(room(length), parameters, length) : 0;
    place[2] = length;
    return below(64) ? (number)place : 0;
}

/* Appends what a letter stands for. */
static number *append(char letter, number *next) {
    number length;
    switch (letter) {
    case 's': *next = below(8) ? slot : below(9); break;
    case 'h': *next = below(32) ? session : below(9); break;
    case 'o': *next = object_count && below(8) ? objects[below(object_count)] : below(99); break;
    case 'k': *next = mechanisms[below(mechanism_count)]; break;
    case 'm': *next = mechanism(); break;
    case 'd': bytes(next++); break;
    case 'b': case 'l': case 'f':
        length = letter == 'b' ? some_length() * below(9) % PIECE : below(64);
        *next++ = below(4) ? (number)room(letter == 'b' ? length : length * sizeof length) : 0;
        if (letter == 'f') *next++ = below(64) ? length : -1UL;
        if (!below(64)) length = -1UL;
        *next = below(32) ? value(length) : 0;
        break;
    case 't':
        number kinds[8];
        memcpy(kinds, ANY(BEGINNINGS), 4 * sizeof *kinds);
        for (length = 0; kinds[length];) length++;
        for (number more = below(2) ? below(5) : 0; more; more--) kinds[length++] = ANY(ATTRIBUTES);
        number *list = (number *)room(length * 3 * sizeof length);
        for (number at = 0; at < length; at++) attribute(list + 3 * at, kinds[at]);
        *next++ = below(64) ? (number)list : 0;
        *next = below(64) ? length : -1UL;
        break;
    case 'i': *next = below(16) ? (number)room(256) : 0; break;
    case 'p': *next = below(16) ? value(0) : 0; break;
    case 'u': *next = below(8); break;
    default: *next = 0;
    }
    return next + 1;
}

static number call(int chosen) {
    number a[16] = {0}, *next = a;
    called = chosen, piece = 0;
    for (const char *letter = ARGUMENTS[chosen]; *letter; letter++) next = append(*letter, next);
    number result = functions[chosen](a[0], a[1], a[2], a[3], a[4], a[5], a[6], a[7], a[8], a[9]);
    if (result == 5) {
        printf("function %d reports a fault of the library\n", chosen);
        exit(1);
    }
    return result;
}

/* Another thread may end it at once. */
static int begin(void) {
    number slots = 1, count = 64;
    functions[FINALIZE](0);
    if (functions[INITIALIZE](0) || functions[SLOTS](1, &slot, &slots) ||
        functions[OPEN](slot, 6UL, NULL, NULL, &session) || functions[LOGIN](session, 1UL, pin, strlen(pin)) ||
        functions[MECHANISMS](slot, mechanisms, &count)) {
        return 0;
    }
    mechanism_count = count;
    number found[32];
    if (functions[FIND](session, NULL, 0UL) || functions[FIND_ALL](session, found, 32UL, &count)) return 0;
    memcpy(objects, found, sizeof found);
    object_count = count;
    return !functions[FIND_ALL + 1](session);
}

static void crashed(int signal) {
    printf("function %d crashed by signal %d\n", called, signal);
    fflush(stdout);
    _exit(1);
}

static void *run(void *thread) {
    memory = mmap(NULL, 2L * PIECE * PIECES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    for (int at = 0; at < PIECES; at++) mprotect(memory + 2L * PIECE * at + PIECE, PIECE, PROT_NONE);
    state = 88172645463325252UL + seed * MOST_THREADS + (number)thread;
    for (long left = calls; left > 0; left--) {
        if (!thread && left % 500 == 0) begin();
        int chosen = (int)below(FUNCTIONS), is_end = 0;
        for (number at = 0; at < sizeof ENDS / sizeof *ENDS; at++) is_end |= ENDS[at] == chosen;
        if (is_end && below(32)) continue;
        /* An operation that takes a mechanism begins seldom by chance, and then goes on. */
        int begins = ARGUMENTS[chosen][1] == 'm', tries = begins ? TRIES : 1;
        number result = 1;
        while (tries-- && result) result = call(chosen);
        worked[chosen] += !result;
        for (int more = begins && !result ? 4 : 0; more; more--) {
            int next = chosen + 1 + (int)below(3);
            if (next < FUNCTIONS) worked[next] += !call(next);
        }
    }
    return NULL;
}

int main(int count, char **arguments) {
    number thread_count = count == 6 ? strtoul(arguments[5], NULL, 10) : 0;
    if (!thread_count || thread_count > MOST_THREADS) return 2;
    void *library = dlopen(arguments[1], RTLD_NOW);
    if (!library) return 3;
    char *list;
    ((number (*)(char **))dlsym(library, "C_GetFunctionList"))(&list);
    functions = (function *)(list + sizeof(void *));
    pin = arguments[2], seed = strtoul(arguments[3], NULL, 10), calls = strtol(arguments[4], NULL, 10);
    signal(SIGSEGV, crashed), signal(SIGBUS, crashed), signal(SIGABRT, crashed);
    if (!begin()) return 4;
    pthread_t threads[MOST_THREADS];
    for (number at = 0; at < thread_count; at++) pthread_create(threads + at, NULL, run, (void *)at);
    for (number at = 0; at < thread_count; at++) pthread_join(threads[at], NULL);
    for (int at = 0; at < FUNCTIONS; at++) {
        if (worked[at]) printf("function %d worked\n", at);
    }
    puts("done");
    return 0;
}
