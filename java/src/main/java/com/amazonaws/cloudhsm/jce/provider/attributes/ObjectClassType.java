package com.amazonaws.cloudhsm.jce.provider.attributes;

/** The values of {@link KeyAttribute#OBJECT_CLASS}. */
public enum ObjectClassType {
  /** The private half of a key pair. */
  PRIVATE_KEY,
  /** The public half of a key pair. */
  PUBLIC_KEY,
  /** A symmetric key. */
  SECRET_KEY
}
