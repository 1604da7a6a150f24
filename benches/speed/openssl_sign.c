/* openssl_sign ENGINE KEY: signs through an OpenSSL engine. KEY is a PEM file, or a PKCS #11 URI that the engine loads.
 * For each number on standard input, makes that many signatures and prints their mean time in nanoseconds. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/engine.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#define CHECK(condition) do { if (!(condition)) return ERR_print_errors_fp(stderr), 1; } while (0)

static long long nanoseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000LL + now.tv_nsec;
}

int main(int count, char **arguments) {
    CHECK(count == 3);
    ENGINE *engine = ENGINE_by_id(arguments[1]);
    CHECK(engine && ENGINE_init(engine) && ENGINE_set_default(engine, ENGINE_METHOD_ALL));
    EVP_PKEY *key = strncmp(arguments[2], "pkcs11:", 7) == 0
        ? ENGINE_load_private_key(engine, arguments[2], NULL, NULL)
        : PEM_read_bio_PrivateKey(BIO_new_file(arguments[2], "r"), NULL, NULL, NULL);
    CHECK(key);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
    CHECK(context && EVP_PKEY_sign_init(context) == 1 && EVP_PKEY_CTX_set_signature_md(context, EVP_sha256()) == 1);

    unsigned char digest[32] = {7}, signature[512];
    for (int signatures; scanf("%d", &signatures) == 1;) {
        long long start = nanoseconds();
        for (int made = 0; made < signatures; made++) {
            size_t length = sizeof signature;
            CHECK(EVP_PKEY_sign(context, signature, &length, digest, sizeof digest) == 1);
        }
        printf("%lld\n", (nanoseconds() - start) / signatures);
        fflush(stdout);
    }
    return 0;
}
