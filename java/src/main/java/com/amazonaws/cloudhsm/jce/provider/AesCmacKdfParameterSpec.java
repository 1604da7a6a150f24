package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import java.security.spec.KeySpec;
import java.util.Objects;
import javax.crypto.SecretKey;
import javax.crypto.SecretKeyFactory;

/** Tells a {@link SecretKeyFactory} to derive a key from an AES key with CMAC. */
public final class AesCmacKdfParameterSpec implements KeySpec {
  final KeyAttributesMap attributes;
  final AesCmacKdfFixedInputData input;
  final SecretKey baseKey;

  /** Describes the new key, the KDF's input, and the base key, which must allow derivation. */
  public AesCmacKdfParameterSpec(
      KeyAttributesMap attributes, AesCmacKdfFixedInputData input, SecretKey baseKey) {
    this.attributes = Objects.requireNonNull(attributes, "attributes");
    this.input = Objects.requireNonNull(input, "input");
    this.baseKey = Objects.requireNonNull(baseKey, "baseKey");
  }
}
