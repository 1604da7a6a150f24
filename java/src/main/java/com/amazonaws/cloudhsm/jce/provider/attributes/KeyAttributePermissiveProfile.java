package com.amazonaws.cloudhsm.jce.provider.attributes;

/** A set of default attributes. */
public enum KeyAttributePermissiveProfile {
  /** The defaults for a new key, which allow every use except derivation. */
  KEY_CREATION
}
