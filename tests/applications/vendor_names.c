/* The names that AWS's samples take from the vendor header. PKCS #11 2.40 gives them only these types. */
typedef unsigned long CK_ULONG, CK_MECHANISM_TYPE;
#include <cloudhsm_pkcs11_vendor_defs.h>

CK_SP800_108_COUNTER_FORMAT counter = {.ulWidthInBits = 32};
CK_SP800_108_DKM_LENGTH_FORMAT length = {.dkmLengthMethod = SP800_108_DKM_LENGTH_SUM_OF_KEYS, .ulWidthInBits = 32};
CK_SP800_108_COUNTER_FORMAT_PTR counter_pointer = &counter;
CK_SP800_108_DKM_LENGTH_FORMAT_PTR length_pointer = &length;
CK_PRF_DATA_PARAM parts[] = {
    {CK_SP800_108_ITERATION_VARIABLE, &counter, sizeof counter},
    {CK_SP800_108_DKM_LENGTH, &length, sizeof length},
    {CK_SP800_108_BYTE_ARRAY, "label", 5},
};
CK_PRF_DATA_PARAM_PTR first = parts;
CK_PRF_DATA_TYPE *type = &parts[0].type;
CK_SP800_108_KDF_PARAMS kdf = {.ulNumberOfDataParams = 3, .pDataParams = parts};
CK_PRF_TYPE *prf = &kdf.prftype;
CK_CLOUDHSM_ML_DSA_PARAMETER_SET_TYPE sets[] = {CKP_CLOUDHSM_ML_DSA_44, CKP_CLOUDHSM_ML_DSA_65, CKP_CLOUDHSM_ML_DSA_87};
CK_EDDSA_PARAMS prehash = {.phFlag = 1, .ulContextDataLen = 0, .pContextData = 0};
