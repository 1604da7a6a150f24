package com.amazonaws.cloudhsm.jce.provider.attributes;

import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.KeySpec;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/** The attributes of a key to create or to search for. Instances are not thread-safe. */
public class KeyAttributesMap implements KeySpec, AlgorithmParameterSpec {
  private final Map<KeyAttribute, Object> values = new EnumMap<>(KeyAttribute.class);

  /** Creates an empty map. */
  public KeyAttributesMap() {}

  /** Creates an empty map. The profile's defaults apply to every new key anyway. */
  public KeyAttributesMap(KeyAttributePermissiveProfile profile) {
    Objects.requireNonNull(profile, "profile");
  }

  /**
   * Sets an attribute, and returns its previous value or null.
   *
   * @throws AddAttributeException if the value has the wrong type
   */
  public Object put(KeyAttribute attribute, Object value) throws AddAttributeException {
    attribute.check(value);
    return values.put(attribute, copy(value));
  }

  /** Sets all attributes that another map has. */
  public void putAll(KeyAttributesMap other) throws AddAttributeException {
    values.putAll(other.values);
  }

  /** Returns the value of an attribute, or null if it is not set. */
  public Object get(KeyAttribute attribute) {
    return copy(values.get(attribute));
  }

  /** Removes an attribute, and returns its value or null. */
  public Object remove(KeyAttribute attribute) {
    return copy(values.remove(attribute));
  }

  /** Lists the attributes that are set, without their values, which may be secret. */
  @Override
  public String toString() {
    return "KeyAttributesMap" + values.keySet();
  }

  KeyAttributesMap copy() {
    KeyAttributesMap copy = new KeyAttributesMap();
    copy.values.putAll(values);
    return copy;
  }

  private static Object copy(Object value) {
    return value instanceof byte[] bytes ? bytes.clone() : value;
  }
}
