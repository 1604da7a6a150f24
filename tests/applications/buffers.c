/* A host that frees and reuses its memory as early as PKCS #11 allows; every buffer is on the heap and exactly as long
 * as it says, for valgrind to watch. The arguments: the library and a PIN. Prints each expectation that fails. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef unsigned long number;
typedef struct { number type; void *value; number length; } item;
typedef struct { const void *iv; number iv_length, iv_bits; void *aad; number aad_length, tag_bits; } gcm_parameters;

enum { INITIALIZE = 0, FINALIZE = 1, SLOTS = 4, OPEN = 12, LOGIN = 18, READ = 24, ENCRYPT_INIT = 29, ENCRYPT = 30 };
enum { DECRYPT_INIT = 33, DECRYPT = 34, GENERATE = 58, WRAP = 60, UNWRAP = 61, RANDOM = 64 };
enum { PARAM_INVALID = 0x71, TOO_SMALL = 0x150 };

static number (**functions)(number, ...);
static number session, key, failures;
static const char zeros[12], constant[12] = "a constant";

#define CALL(function, ...) functions[function](session, __VA_ARGS__)
#define EXPECT(holds) ((holds) || (failures += printf("line %d: %s\n", __LINE__, #holds) > 0))

static void *copy(const void *bytes, size_t length) { return memcpy(malloc(length), bytes, length); }

static item *gcm(const void *iv) {
    gcm_parameters parameters = {iv, 12, 96, copy("about", 5), 5, 128};
    return copy(&(item){0x1087, copy(&parameters, sizeof parameters), sizeof parameters}, sizeof(item));
}

static number begin(int function, const void *iv) {
    item *mechanism = gcm(iv);
    number result = CALL(function, mechanism, key);
    free(((gcm_parameters *)mechanism->value)->aad);
    free(mechanism->value);
    free(mechanism);
    return result;
}

static void round_trip_in_place(number length) {
    char *iv = copy(zeros, 12), *plain = malloc(length), *data = malloc(length + 16);
    number *written = malloc(sizeof *written);
    EXPECT(!CALL(RANDOM, plain, length));
    memcpy(data, plain, length);
    EXPECT(!begin(ENCRYPT_INIT, iv));
    EXPECT(!CALL(ENCRYPT, data, length, NULL, written) && *written == length + 16);
    EXPECT(!CALL(ENCRYPT, data, length, data, written));
    EXPECT(!begin(DECRYPT_INIT, iv));
    free(memset(iv, 7, 12));
    EXPECT(!CALL(DECRYPT, data, *written, data, written) && *written == length && !memcmp(data, plain, length));
}

static void wrap(number payload) {
    char *iv = copy(zeros, 12), *wrapped = malloc(48);
    number length = 47, secret = 4, aes = 0x1f, again;
    EXPECT(CALL(WRAP, gcm(iv), key, payload, malloc(47), &length) == TOO_SMALL && !memcmp(iv, zeros, 12));
    EXPECT(!CALL(WRAP, gcm(iv), key, payload, NULL, &length) && length == 48 && !memcmp(iv, zeros, 12));
    EXPECT(!CALL(WRAP, gcm(iv), key, payload, wrapped, &length));
    item template[] = {{0, &secret, sizeof secret}, {0x100, &aes, sizeof aes}};
    EXPECT(!CALL(UNWRAP, gcm(iv), key, wrapped, length, template, 2UL, &again));
    EXPECT(CALL(WRAP, gcm(constant), key, payload, wrapped, &length) == PARAM_INVALID);
}

int main(int count, char **arguments) {
    void *library = count == 3 ? dlopen(arguments[1], RTLD_NOW) : NULL;
    if (!library) return 2;
    setbuf(stdout, NULL);
    char *list, yes = 1;
    ((number(*)(char **))dlsym(library, "C_GetFunctionList"))(&list);
    functions = (number(**)(number, ...))(list + sizeof(void *));
    number slot, slots = 1, length = 32, payload;
    /* While valgrind translates the code, the first handshakes can take longer than an HSM waits. */
    for (int tries = 0; tries < 10 && functions[INITIALIZE](0); tries++) {}
    if (functions[SLOTS](1, &slot, &slots)) return 3;
    if (functions[OPEN](slot, 6UL, NULL, NULL, &session) || CALL(LOGIN, 1UL, arguments[2], strlen(arguments[2]))) return 4;
    item uses[] = {{0x161, &length, sizeof length}, {0x104, &yes, 1}, {0x105, &yes, 1}, {0x106, &yes, 1}, {0x107, &yes, 1}};
    EXPECT(!CALL(GENERATE, &(item){0x1080, NULL, 0}, uses, 5UL, &key));
    EXPECT(CALL(READ, key, &(item){0x161, malloc(7), 7}, 1UL) == TOO_SMALL);
    round_trip_in_place(0);
    round_trip_in_place(33);
    round_trip_in_place(16384);
    EXPECT(begin(ENCRYPT_INIT, constant) == PARAM_INVALID);
    EXPECT(!CALL(GENERATE, &(item){0x1080, NULL, 0}, uses, 1UL, &payload));
    wrap(payload);
    return functions[FINALIZE](0) || failures;
}
