package com.amazonaws.cloudhsm.jce.provider.attributes;

import com.amazonaws.cloudhsm.jce.jni.MldsaAlgorithm;
import com.amazonaws.cloudhsm.jce.jni.exception.AddAttributeException;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;
import java.util.List;

/** An attribute of a key. Numbers in byte arrays are big-endian and may have a leading zero. */
public enum KeyAttribute {
  /** Whether the key may encrypt. True by default, if the key's type can. */
  ENCRYPT(Boolean.class),
  /** Whether the key may decrypt. True by default, if the key's type can. */
  DECRYPT(Boolean.class),
  /** Whether the key may sign or compute MACs. True by default, if the key's type can. */
  SIGN(Boolean.class),
  /** Whether the key may verify. True by default, if the key's type can. */
  VERIFY(Boolean.class),
  /** Whether the key may wrap other keys. True by default, if the key's type can. */
  WRAP(Boolean.class),
  /** Whether the key may unwrap other keys. True by default, if the key's type can. */
  UNWRAP(Boolean.class),
  /** Whether other keys may be derived from the key. False by default. */
  DERIVE(Boolean.class),
  /** Whether the key may be wrapped. True by default. */
  EXTRACTABLE(Boolean.class),
  /** Whether only a trusted key may wrap the key. False by default. */
  WRAP_WITH_TRUSTED(Boolean.class),
  /** Whether the key outlives the login. False by default. */
  TOKEN(Boolean.class),
  /** Whether using the key needs a login. Always true. */
  PRIVATE(Boolean.class),
  /** Whether the key was generated in an HSM. The HSM sets this. */
  LOCAL(Boolean.class),
  /** The label, which is the key's alias in the key store. */
  LABEL(String.class),
  /** An identifier of the application's choice. */
  ID(byte[].class),
  /** The size of a secret key in bits. */
  SIZE(Integer.class),
  /** The key's {@link KeyType}. */
  KEY_TYPE(KeyType.class),
  /** The key's {@link ObjectClassType}. */
  OBJECT_CLASS(ObjectClassType.class),
  /** A secret, an EC scalar, or an Ed25519 private key in PKCS #8. */
  VALUE(byte[].class),
  /** The size of an RSA key in bits. */
  MODULUS_BITS(Integer.class),
  /** The RSA modulus. */
  MODULUS(byte[].class),
  /** The RSA public exponent. */
  PUBLIC_EXPONENT(byte[].class),
  /** The RSA private exponent. */
  PRIVATE_EXPONENT(byte[].class),
  /** The RSA prime p. */
  PRIME_P(byte[].class),
  /** The RSA prime q. */
  PRIME_Q(byte[].class),
  /** The RSA private exponent modulo p - 1. */
  PRIME_EXPONENT_P(byte[].class),
  /** The RSA private exponent modulo q - 1. */
  PRIME_EXPONENT_Q(byte[].class),
  /** The inverse of q modulo p. */
  CRT_COEFFICIENT(byte[].class),
  /** The curve: a constant of {@link EcParams}, or an {@link ECParameterSpec}. */
  EC_PARAMS(byte[].class, ECParameterSpec.class),
  /** The public key: an {@link ECPoint}, or the X.509 encoding of an Ed25519 key. */
  EC_POINT(ECPoint.class, byte[].class),
  /** The key's {@link MldsaAlgorithm}. */
  MLDSA_ALGORITHM(MldsaAlgorithm.class);

  private final List<Class<?>> types;

  KeyAttribute(Class<?>... types) {
    this.types = List.of(types);
  }

  void check(Object value) throws AddAttributeException {
    if (types.stream().noneMatch(type -> type.isInstance(value))) {
      String expected = String.join(" or ", types.stream().map(Class::getSimpleName).toList());
      String actual = value == null ? "null" : value.getClass().getSimpleName();
      throw new AddAttributeException(this + " must be of type " + expected + ", not " + actual);
    }
  }
}
