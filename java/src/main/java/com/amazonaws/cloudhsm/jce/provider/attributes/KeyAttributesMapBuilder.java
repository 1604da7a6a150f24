package com.amazonaws.cloudhsm.jce.provider.attributes;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;

/** Builds a {@link KeyAttributesMap}. */
public class KeyAttributesMapBuilder {
  private final KeyAttributesMap attributes = new KeyAttributesMap();

  /** Creates a builder without attributes. */
  public KeyAttributesMapBuilder() {}

  /**
   * Sets an attribute.
   *
   * @throws AddAttributeException if the value has the wrong type
   */
  public KeyAttributesMapBuilder put(KeyAttribute attribute, Object value)
      throws AddAttributeException {
    attributes.put(attribute, value);
    return this;
  }

  /** Returns a new map of the attributes. */
  public KeyAttributesMap build() {
    return attributes.copy();
  }
}
