package com.amazonaws.cloudhsm.jce.provider;

import java.util.Map;
import java.util.Set;

/** The input of each round of the counter mode KDF of NIST SP 800-108: prefix, counter, suffix. */
public final class AesCmacKdfFixedInputData {
  private final int counterBits;
  private final byte[] prefix;
  private final byte[] suffix;

  /**
   * Describes the input. Prefix and suffix may be null.
   *
   * @throws IllegalArgumentException unless the counter has 8, 16, 24 or 32 bits
   */
  public AesCmacKdfFixedInputData(int counterBits, byte[] prefix, byte[] suffix) {
    if (!Set.of(8, 16, 24, 32).contains(counterBits)) {
      throw new IllegalArgumentException("The counter must have 8, 16, 24 or 32 bits");
    }
    this.counterBits = counterBits;
    this.prefix = prefix == null ? new byte[0] : prefix.clone();
    this.suffix = suffix == null ? new byte[0] : suffix.clone();
  }

  /** Returns the derivation as the native library takes it. */
  Object derivation() {
    return Map.of(
        "Counter",
        Map.of(
            "mechanism",
            "AesCmac",
            "before",
            prefix,
            "counter_bytes",
            counterBits / Byte.SIZE,
            "after",
            suffix));
  }
}
