package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.MldsaAlgorithm;
import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.math.BigInteger;
import java.security.spec.ECPoint;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** The attributes of a key, as the native library reported them at one time. */
final class KeyInfo {
  private final Map<?, ?> fields;
  private final KeyAlgorithm algorithm;

  KeyInfo(Object response) {
    fields = (Map<?, ?>) response;
    algorithm =
        "Ed25519".equals(fields.get("curve"))
            ? KeyAlgorithm.ED25519
            : KeyAlgorithm.ofNativeName((String) fields.get("key_type"));
  }

  /**
   * Returns the opaque value that names the key in requests. No other key of the cluster has it.
   */
  Object reference() {
    return fields.get("reference");
  }

  KeyAlgorithm algorithm() {
    return algorithm;
  }

  ObjectClassType objectClass() {
    return switch ((String) fields.get("class")) {
      case "Public" -> ObjectClassType.PUBLIC_KEY;
      case "Private" -> ObjectClassType.PRIVATE_KEY;
      default -> ObjectClassType.SECRET_KEY;
    };
  }

  String label() {
    return (String) fields.get("label");
  }

  boolean isSet(KeyAttribute flag) {
    return Boolean.TRUE.equals(get(flag));
  }

  int bits() {
    return Math.toIntExact((Long) fields.get("bits"));
  }

  BigInteger modulus() {
    return new BigInteger(1, bytes("modulus"));
  }

  BigInteger publicExponent() {
    return new BigInteger(1, bytes("public_exponent"));
  }

  Curve curve() {
    return Curve.valueOf((String) fields.get("curve"));
  }

  ECPoint point() {
    return curve().decode(bytes("modulus"));
  }

  /** Returns the X.509 encoding of the public key. A private ML-DSA key has none. */
  byte[] publicKey() {
    return bytes("public_key");
  }

  /** Returns the value of an attribute, or null if the key does not have or reveal it. */
  Object get(KeyAttribute attribute) {
    boolean isRsa = algorithm == KeyAlgorithm.RSA;
    return switch (attribute) {
      case KEY_TYPE -> algorithm.keyType;
      case OBJECT_CLASS -> objectClass();
      case PRIVATE -> true;
      case ID -> bytes("id");
      case SIZE -> algorithm.isSecret() ? bits() : null;
      case MODULUS_BITS -> isRsa ? bits() : null;
      case MODULUS -> isRsa ? modulus().toByteArray() : null;
      case PUBLIC_EXPONENT -> isRsa ? publicExponent().toByteArray() : null;
      case EC_PARAMS -> algorithm == KeyAlgorithm.EC ? curve().oid() : null;
      case EC_POINT ->
          switch (algorithm) {
            case EC -> point();
            case ED25519 -> publicKey();
            default -> null;
          };
      case MLDSA_ALGORITHM ->
          fields.get("parameter_set") instanceof String name ? MldsaAlgorithm.valueOf(name) : null;
      case LABEL, TOKEN, EXTRACTABLE, LOCAL -> fields.get(Template.nativeName(attribute));
      default -> ((Map<?, ?>) fields.get("flags")).get(Template.nativeName(attribute));
    };
  }

  /** Returns whether the key has all of these attributes. */
  boolean matches(KeyAttributesMap criteria) {
    return Stream.of(KeyAttribute.values())
        .allMatch(
            attribute ->
                criteria.get(attribute) == null || matches(attribute, criteria.get(attribute)));
  }

  KeyAttributesMap toMap() {
    KeyAttributesMap map = new KeyAttributesMap();
    for (KeyAttribute attribute : KeyAttribute.values()) {
      try {
        if (get(attribute) != null) {
          map.put(attribute, get(attribute));
        }
      } catch (AddAttributeException e) {
        throw new AssertionError(e);
      }
    }
    return map;
  }

  private boolean matches(KeyAttribute attribute, Object wanted) {
    Object value = get(attribute);
    return value != null
        && switch (attribute) {
          case MODULUS, PUBLIC_EXPONENT ->
              new BigInteger(1, (byte[]) wanted).equals(new BigInteger(1, (byte[]) value));
          case EC_PARAMS -> Curve.of(wanted).equals(Optional.of(curve()));
          default -> Objects.deepEquals(wanted, value);
        };
  }

  private byte[] bytes(String name) {
    return ((byte[]) fields.get(name)).clone();
  }
}
