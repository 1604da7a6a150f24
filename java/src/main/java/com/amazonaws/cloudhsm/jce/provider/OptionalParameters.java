package com.amazonaws.cloudhsm.jce.provider;

/** The Boolean options of a {@link CloudHsmCluster}. */
public enum OptionalParameters {
  /** Accepted for compatibility. The provider always checks a key's cached attributes at init. */
  VALIDATE_KEY_AT_INIT,
  /** Whether a token key must be on two HSMs before it is used. True by default. */
  KEY_AVAILABILITY_CHECK
}
