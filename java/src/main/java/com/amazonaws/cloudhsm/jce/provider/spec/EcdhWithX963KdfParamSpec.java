package com.amazonaws.cloudhsm.jce.provider.spec;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Objects;

/** The parameters of ECDH with the key derivation function of ANSI X9.63. */
public final class EcdhWithX963KdfParamSpec implements AlgorithmParameterSpec {
  private final byte[] sharedInfo;
  private final KeyAttributesMap attributes;

  /** Combines the shared info, which may be null, with the attributes of the derived key. */
  public EcdhWithX963KdfParamSpec(byte[] sharedInfo, KeyAttributesMap attributes) {
    this.sharedInfo = sharedInfo == null ? new byte[0] : sharedInfo.clone();
    this.attributes = Objects.requireNonNull(attributes, "attributes");
  }

  /** Returns a copy of the shared info. */
  public byte[] getSharedInfo() {
    return sharedInfo.clone();
  }

  /** Returns the attributes of the derived key. */
  public KeyAttributesMap getKeyAttributesMap() {
    return attributes;
  }
}
