package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.security.InvalidParameterException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The type and the attributes of a key that is about to be created. The native library adds
 * defaults.
 */
final class Template {
  /** The attributes that the native library takes, under their names in lower case. */
  private static final List<KeyAttribute> COMMON_ATTRIBUTES =
      List.of(
          KeyAttribute.LABEL,
          KeyAttribute.ID,
          KeyAttribute.TOKEN,
          KeyAttribute.EXTRACTABLE,
          KeyAttribute.WRAP_WITH_TRUSTED,
          KeyAttribute.ENCRYPT,
          KeyAttribute.DECRYPT,
          KeyAttribute.SIGN,
          KeyAttribute.VERIFY,
          KeyAttribute.WRAP,
          KeyAttribute.UNWRAP,
          KeyAttribute.DERIVE);

  private final KeyAlgorithm algorithm;
  private final Map<String, Object> fields = new HashMap<>();

  /** Creates a template with the default attributes. */
  Template(KeyAlgorithm algorithm, ObjectClassType objectClass) {
    this.algorithm = algorithm;
    fields.put("key_type", algorithm.nativeName);
    fields.put("class", nativeName(objectClass));
  }

  /**
   * Creates a template with an application's attributes, or throws if they describe another kind of
   * key.
   */
  Template(KeyAlgorithm algorithm, ObjectClassType objectClass, KeyAttributesMap attributes) {
    this(algorithm, objectClass);
    require(attributes, KeyAttribute.KEY_TYPE, algorithm.keyType);
    require(attributes, KeyAttribute.OBJECT_CLASS, objectClass);
    require(attributes, KeyAttribute.PRIVATE, true);
    COMMON_ATTRIBUTES.forEach(
        attribute -> fields.put(nativeName(attribute), attributes.get(attribute)));
  }

  static String nativeName(KeyAttribute attribute) {
    return attribute.name().toLowerCase(Locale.ROOT);
  }

  static String nativeName(ObjectClassType objectClass) {
    return switch (objectClass) {
      case PUBLIC_KEY -> "Public";
      case PRIVATE_KEY -> "Private";
      case SECRET_KEY -> "Secret";
    };
  }

  /**
   * Returns the length in bytes that attributes ask of a secret key, or throws if it is invalid.
   */
  static int secretLength(KeyAlgorithm algorithm, KeyAttributesMap attributes) {
    return algorithm.secretLength(
        attributes.get(KeyAttribute.SIZE) instanceof Integer bits ? bits : algorithm.defaultBits);
  }

  KeyAlgorithm algorithm() {
    return algorithm;
  }

  Map<String, Object> fields() {
    return fields;
  }

  private static void require(
      KeyAttributesMap attributes, KeyAttribute attribute, Object expected) {
    Object value = attributes.get(attribute);
    if (value != null && !value.equals(expected)) {
      throw new InvalidParameterException(attribute + " must be " + expected + ", not " + value);
    }
  }
}
