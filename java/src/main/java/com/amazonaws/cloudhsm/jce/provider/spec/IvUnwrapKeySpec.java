package com.amazonaws.cloudhsm.jce.provider.spec;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.util.Objects;
import javax.crypto.spec.IvParameterSpec;

/**
 * The parameters for unwrapping a key with AES key wrap, together with the new key's attributes.
 */
public final class IvUnwrapKeySpec implements UnwrapKeySpec {
  private final IvParameterSpec parameters;
  private final KeyAttributesMap attributes;

  /** Combines the cipher's parameters with the attributes of the unwrapped key. */
  public IvUnwrapKeySpec(IvParameterSpec parameters, KeyAttributesMap attributes) {
    this.parameters = Objects.requireNonNull(parameters, "parameters");
    this.attributes = Objects.requireNonNull(attributes, "attributes");
  }

  @Override
  public IvParameterSpec getParameters() {
    return parameters;
  }

  @Override
  public KeyAttributesMap getKeyAttributesMap() {
    return attributes;
  }
}
