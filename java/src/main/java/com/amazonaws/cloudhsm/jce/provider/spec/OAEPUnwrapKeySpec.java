package com.amazonaws.cloudhsm.jce.provider.spec;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.util.Objects;
import javax.crypto.spec.OAEPParameterSpec;

/** The parameters for unwrapping a key with RSA-OAEP, together with the new key's attributes. */
public final class OAEPUnwrapKeySpec implements UnwrapKeySpec {
  private final OAEPParameterSpec parameters;
  private final KeyAttributesMap attributes;

  /** Combines the cipher's parameters with the attributes of the unwrapped key. */
  public OAEPUnwrapKeySpec(OAEPParameterSpec parameters, KeyAttributesMap attributes) {
    this.parameters = Objects.requireNonNull(parameters, "parameters");
    this.attributes = Objects.requireNonNull(attributes, "attributes");
  }

  @Override
  public OAEPParameterSpec getParameters() {
    return parameters;
  }

  @Override
  public KeyAttributesMap getKeyAttributesMap() {
    return attributes;
  }
}
