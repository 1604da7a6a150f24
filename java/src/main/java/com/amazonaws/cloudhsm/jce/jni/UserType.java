package com.amazonaws.cloudhsm.jce.jni;

/** The type of an HSM user. Only crypto users can work with keys. */
public enum UserType {
  /** A crypto user (CU). */
  CRYPTO_USER
}
