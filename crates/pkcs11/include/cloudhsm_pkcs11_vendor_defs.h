/* Vendor definitions of libcloudhsm_pkcs11.so. Include a PKCS #11 header first.
 *
 * This is not AWS's file. Where AWS has not published a value, a comment says so: recompile with AWS's header before you
 * use AWS's library. */
#ifndef CLOUDHSM_PKCS11_VENDOR_DEFS_H
#define CLOUDHSM_PKCS11_VENDOR_DEFS_H

#define CKM_CLOUDHSM_AES_GCM 0x80001087UL
#define CKM_CLOUDHSM_AES_KEY_WRAP_NO_PAD 0x80002109UL
#define CKM_CLOUDHSM_AES_KEY_WRAP_PKCS5_PAD 0x8000210AUL
#define CKM_CLOUDHSM_AES_KEY_WRAP_ZERO_PAD 0x8000216FUL
#define CKM_CLOUDHSM_EDDSA 0x80001057UL
#define CKM_CLOUDHSM_ML_DSA_KEY_PAIR_GEN 0x8000001CUL
#define CKM_CLOUDHSM_SP800_108_COUNTER_KDF 0x80000001UL

/* AWS has not published these values. */
#define CKM_CLOUDHSM_ML_DSA 0x8000001DUL
#define CKM_CLOUDHSM_EXT_MU_ML_DSA 0x8000001EUL
#define CKA_CLOUDHSM_PARAMETER_SET 0x8000061DUL
#define CKP_CLOUDHSM_ML_DSA_44 1UL
#define CKP_CLOUDHSM_ML_DSA_65 2UL
#define CKP_CLOUDHSM_ML_DSA_87 3UL
#define CKD_CLOUDHSM_X963_SHA1_KDF 2UL
#define CKD_CLOUDHSM_X963_SHA224_KDF 5UL
#define CKD_CLOUDHSM_X963_SHA256_KDF 6UL
#define CKD_CLOUDHSM_X963_SHA384_KDF 7UL
#define CKD_CLOUDHSM_X963_SHA512_KDF 8UL

typedef CK_ULONG CK_CLOUDHSM_ML_DSA_PARAMETER_SET_TYPE;

/* The parameter of CKM_CLOUDHSM_EDDSA for Ed25519ph, as in PKCS #11 3.0. The macro avoids a second definition with
 * headers that have it. */
typedef struct CK_CLOUDHSM_EDDSA_PARAMS {
    unsigned char phFlag;
    CK_ULONG ulContextDataLen;
    unsigned char *pContextData;
} CK_CLOUDHSM_EDDSA_PARAMS;
#define CK_EDDSA_PARAMS CK_CLOUDHSM_EDDSA_PARAMS

/* The key type and parameter sets of PKCS #11 3.2. */
#ifndef CKK_ML_DSA
#define CKK_ML_DSA 0x4AUL
#define CKP_ML_DSA_44 1UL
#define CKP_ML_DSA_65 2UL
#define CKP_ML_DSA_87 3UL
#endif

/* The types of CK_PRF_DATA_PARAM. A label or a context, without byte arrays, selects the input
 * counter || label || 0x00 || context || length. Otherwise the parts are concatenated in the given order. */
#define SP800_108_COUNTER_FORMAT 4UL
#define SP800_108_PRF_LABEL 5UL
#define SP800_108_PRF_CONTEXT 6UL
#define SP800_108_DKM_FORMAT 7UL
#define SP800_108_BYTE_ARRAY 8UL

#define SP800_108_DKM_LENGTH_SUM_OF_KEYS 1UL
#define SP800_108_DKM_LENGTH_SUM_OF_SEGMENTS 2UL

/* PKCS #11 3.0 defines these names differently. With its header, declare these values and layouts yourself. */
#ifndef CKM_SP800_108_COUNTER_KDF
#define CKM_SP800_108_COUNTER_KDF CKM_CLOUDHSM_SP800_108_COUNTER_KDF

#define CK_SP800_108_ITERATION_VARIABLE 1UL
#define CK_SP800_108_DKM_LENGTH 2UL
#define CK_SP800_108_BYTE_ARRAY 3UL

typedef CK_ULONG CK_PRF_DATA_TYPE;
typedef CK_ULONG CK_PRF_TYPE;

typedef struct CK_PRF_DATA_PARAM {
    CK_PRF_DATA_TYPE type;
    void *pValue;
    CK_ULONG ulValueLen;
} CK_PRF_DATA_PARAM, *CK_PRF_DATA_PARAM_PTR;

typedef struct CK_SP800_108_COUNTER_FORMAT {
    CK_ULONG ulWidthInBits;
} CK_SP800_108_COUNTER_FORMAT, *CK_SP800_108_COUNTER_FORMAT_PTR;

typedef struct CK_SP800_108_DKM_LENGTH_FORMAT {
    CK_ULONG dkmLengthMethod;
    CK_ULONG ulWidthInBits;
} CK_SP800_108_DKM_LENGTH_FORMAT, *CK_SP800_108_DKM_LENGTH_FORMAT_PTR;

typedef struct CK_SP800_108_KDF_PARAMS {
    CK_PRF_TYPE prftype;
    CK_ULONG ulNumberOfDataParams;
    CK_PRF_DATA_PARAM *pDataParams;
} CK_SP800_108_KDF_PARAMS;
#endif

#endif
