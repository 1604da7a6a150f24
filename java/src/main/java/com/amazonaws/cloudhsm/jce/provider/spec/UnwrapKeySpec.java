package com.amazonaws.cloudhsm.jce.provider.spec;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.security.spec.AlgorithmParameterSpec;

/** The parameters of a cipher in unwrap mode, together with the new key's attributes. */
public sealed interface UnwrapKeySpec extends AlgorithmParameterSpec
    permits GCMUnwrapKeySpec, IvUnwrapKeySpec, OAEPUnwrapKeySpec {
  /** Returns the cipher's parameters. */
  AlgorithmParameterSpec getParameters();

  /** Returns the attributes of the unwrapped key. */
  KeyAttributesMap getKeyAttributesMap();
}
