/* For packaging/try: loads a PKCS #11 library under `hsmd exec`, generates a P-256 key pair, signs and verifies.
 * It needs no headers but libc's. The functions have no prototypes (C17): Apple silicon passes variadic arguments
 * differently. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef unsigned long ulong;
typedef struct { ulong type; const void *value; ulong length; } attribute, mechanism;
typedef struct { unsigned char version[2]; ulong (*functions[68])(); } function_list;

/* Positions in the function list. */
enum { C_Initialize, C_Finalize, C_GetSlotList = 4, C_OpenSession = 12, C_Login = 18 };
enum { C_SignInit = 42, C_Sign, C_VerifyInit = 48, C_Verify, C_GenerateKeyPair = 59 };
enum { CKA_PRIVATE = 2, CKA_SIGN = 0x108, CKA_VERIFY = 0x10a, CKA_EC_PARAMS = 0x180 };
enum { CKM_EC_KEY_PAIR_GEN = 0x1040, CKM_ECDSA_SHA256 = 0x1044, CKR_OK = 0, CKR_SIGNATURE_INVALID = 0xc0 };

#define EXPECT(expected, name, ...) do { \
    ulong result = list->functions[name](__VA_ARGS__); \
    if (result != expected) return fprintf(stderr, #name ": %#lx\n", result), 1; \
} while (0)

int main(int count, char **arguments) {
    const char *pin = getenv("CLOUDHSM_PIN");
    if (count != 2 || !pin) return fprintf(stderr, "usage: hsmd exec -- sign LIBRARY\n"), 2;
    void *library = dlopen(arguments[1], RTLD_NOW);
    if (!library) return fprintf(stderr, "%s\n", dlerror()), 1;
    function_list *list;
    ((ulong (*)(function_list **))dlsym(library, "C_GetFunctionList"))(&list);

    ulong slot, slots = 1, session, public, private, length = 64;
    unsigned char yes = 1, p256[] = {6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7}, signature[64];
    attribute verifies[] = {{CKA_VERIFY, &yes, 1}, {CKA_EC_PARAMS, p256, sizeof p256}};
    attribute signs[] = {{CKA_SIGN, &yes, 1}, {CKA_PRIVATE, &yes, 1}};
    mechanism generate = {CKM_EC_KEY_PAIR_GEN, NULL, 0}, ecdsa = {CKM_ECDSA_SHA256, NULL, 0};
    EXPECT(CKR_OK, C_Initialize, NULL);
    EXPECT(CKR_OK, C_GetSlotList, 1, &slot, &slots);
    EXPECT(CKR_OK, C_OpenSession, slot, 6UL, NULL, NULL, &session);
    EXPECT(CKR_OK, C_Login, session, 1UL, pin, strlen(pin));
    EXPECT(CKR_OK, C_GenerateKeyPair, session, &generate, verifies, 2UL, signs, 2UL, &public, &private);
    EXPECT(CKR_OK, C_SignInit, session, &ecdsa, private);
    EXPECT(CKR_OK, C_Sign, session, "order", 5UL, signature, &length);
    EXPECT(CKR_OK, C_VerifyInit, session, &ecdsa, public);
    EXPECT(CKR_OK, C_Verify, session, "order", 5UL, signature, length);
    EXPECT(CKR_OK, C_VerifyInit, session, &ecdsa, public);
    EXPECT(CKR_SIGNATURE_INVALID, C_Verify, session, "other", 5UL, signature, length);
    EXPECT(CKR_OK, C_Finalize, NULL);
    return 0;
}
