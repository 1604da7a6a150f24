package com.amazonaws.cloudhsm.jce.provider.attributes;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;

/** Builds a {@link KeyPairAttributesMap}. */
public class KeyPairAttributesMapBuilder {
  private final KeyPairAttributesMap attributes = new KeyPairAttributesMap();

  /** Creates a builder without attributes. */
  public KeyPairAttributesMapBuilder() {}

  /** Adds attributes of the public key. */
  public KeyPairAttributesMapBuilder withPublic(KeyAttributesMap map) throws AddAttributeException {
    attributes.getPublic().putAll(map);
    return this;
  }

  /** Sets an attribute of the public key. */
  public KeyPairAttributesMapBuilder withPublic(KeyAttribute attribute, Object value)
      throws AddAttributeException {
    attributes.putPublic(attribute, value);
    return this;
  }

  /** Adds attributes of the private key. */
  public KeyPairAttributesMapBuilder withPrivate(KeyAttributesMap map)
      throws AddAttributeException {
    attributes.getPrivate().putAll(map);
    return this;
  }

  /** Sets an attribute of the private key. */
  public KeyPairAttributesMapBuilder withPrivate(KeyAttribute attribute, Object value)
      throws AddAttributeException {
    attributes.putPrivate(attribute, value);
    return this;
  }

  /** Returns a new map of the attributes. */
  public KeyPairAttributesMap build() {
    return new KeyPairAttributesMap(attributes.getPublic(), attributes.getPrivate());
  }
}
