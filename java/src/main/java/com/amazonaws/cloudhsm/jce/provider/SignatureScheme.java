package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.MldsaAlgorithm;

/** A signature algorithm, apart from its hash function. */
enum SignatureScheme {
  PKCS1(KeyAlgorithm.RSA, "RsaPkcs", null),
  PSS(KeyAlgorithm.RSA, "RsaPssWithSalt", null),
  ECDSA(KeyAlgorithm.EC, "Ecdsa", null),
  ED25519(KeyAlgorithm.ED25519, "Ed25519", null),
  ED25519_PH(KeyAlgorithm.ED25519, "Ed25519ph", null),
  ML_DSA(KeyAlgorithm.ML_DSA, "MlDsa", null),
  ML_DSA_44(KeyAlgorithm.ML_DSA, "MlDsa", MldsaAlgorithm.MlDsa44),
  ML_DSA_65(KeyAlgorithm.ML_DSA, "MlDsa", MldsaAlgorithm.MlDsa65),
  ML_DSA_87(KeyAlgorithm.ML_DSA, "MlDsa", MldsaAlgorithm.MlDsa87),
  ML_DSA_MU(KeyAlgorithm.ML_DSA, "MlDsaMu", null);

  final KeyAlgorithm keyAlgorithm;
  final String nativeName;

  /** The parameter set that the key must have, or null for any. */
  final MldsaAlgorithm parameterSet;

  SignatureScheme(KeyAlgorithm keyAlgorithm, String nativeName, MldsaAlgorithm parameterSet) {
    this.keyAlgorithm = keyAlgorithm;
    this.nativeName = nativeName;
    this.parameterSet = parameterSet;
  }
}
