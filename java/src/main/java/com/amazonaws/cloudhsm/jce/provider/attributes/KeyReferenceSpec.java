package com.amazonaws.cloudhsm.jce.provider.attributes;

import java.security.spec.KeySpec;

/** Names a key by the {@code key-reference} that {@code cloudhsm-cli} shows. */
public final class KeyReferenceSpec implements KeySpec {
  private final long reference;

  private KeyReferenceSpec(long reference) {
    this.reference = reference;
  }

  /** Returns the specification of the key with this reference. */
  public static KeyReferenceSpec getInstance(long reference) {
    return new KeyReferenceSpec(reference);
  }

  /** Returns the reference. */
  public long getKeyReferenceValue() {
    return reference;
  }
}
