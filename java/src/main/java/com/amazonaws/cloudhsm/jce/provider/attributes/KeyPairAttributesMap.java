package com.amazonaws.cloudhsm.jce.provider.attributes;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import java.security.spec.AlgorithmParameterSpec;

/** The attributes of both halves of a new key pair. Size, exponent and curve are public ones. */
public class KeyPairAttributesMap implements AlgorithmParameterSpec {
  private final KeyAttributesMap publicAttributes;
  private final KeyAttributesMap privateAttributes;

  /** Creates a map without attributes. */
  public KeyPairAttributesMap() {
    this(new KeyAttributesMap(), new KeyAttributesMap());
  }

  /** Creates a map with copies of the attributes of each half. */
  public KeyPairAttributesMap(
      KeyAttributesMap publicAttributes, KeyAttributesMap privateAttributes) {
    this.publicAttributes = publicAttributes.copy();
    this.privateAttributes = privateAttributes.copy();
  }

  /** Sets an attribute of the public key, and returns its previous value or null. */
  public Object putPublic(KeyAttribute attribute, Object value) throws AddAttributeException {
    return publicAttributes.put(attribute, value);
  }

  /** Sets an attribute of the private key, and returns its previous value or null. */
  public Object putPrivate(KeyAttribute attribute, Object value) throws AddAttributeException {
    return privateAttributes.put(attribute, value);
  }

  /** Sets all attributes that another map has. */
  public void putAll(KeyPairAttributesMap other) throws AddAttributeException {
    publicAttributes.putAll(other.publicAttributes);
    privateAttributes.putAll(other.privateAttributes);
  }

  /** Returns the attributes of the public key. Changes to them affect this map. */
  public KeyAttributesMap getPublic() {
    return publicAttributes;
  }

  /** Returns the attributes of the private key. Changes to them affect this map. */
  public KeyAttributesMap getPrivate() {
    return privateAttributes;
  }
}
