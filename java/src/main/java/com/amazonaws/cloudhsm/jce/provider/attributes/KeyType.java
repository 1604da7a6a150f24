package com.amazonaws.cloudhsm.jce.provider.attributes;

/** The values of {@link KeyAttribute#KEY_TYPE}. */
public enum KeyType {
  /** AES. */
  AES,
  /** Triple DES. */
  DESEDE,
  /** An elliptic curve, including Ed25519. */
  EC,
  /** A secret for HMAC. */
  GENERIC_SECRET,
  /** RSA. */
  RSA,
  /** ML-DSA. */
  MLDSA
}
