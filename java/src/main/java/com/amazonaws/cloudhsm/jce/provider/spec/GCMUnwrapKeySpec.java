package com.amazonaws.cloudhsm.jce.provider.spec;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.util.Objects;
import javax.crypto.spec.GCMParameterSpec;

/** The parameters for unwrapping a key with AES-GCM, together with the new key's attributes. */
public final class GCMUnwrapKeySpec implements UnwrapKeySpec {
  private final GCMParameterSpec parameters;
  private final KeyAttributesMap attributes;

  /** Combines the cipher's parameters with the attributes of the unwrapped key. */
  public GCMUnwrapKeySpec(GCMParameterSpec parameters, KeyAttributesMap attributes) {
    this.parameters = Objects.requireNonNull(parameters, "parameters");
    this.attributes = Objects.requireNonNull(attributes, "attributes");
  }

  @Override
  public GCMParameterSpec getParameters() {
    return parameters;
  }

  @Override
  public KeyAttributesMap getKeyAttributesMap() {
    return attributes;
  }
}
