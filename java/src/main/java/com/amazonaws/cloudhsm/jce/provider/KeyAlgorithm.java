package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyType;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.util.stream.Stream;

/**
 * The algorithm of a key, with its names in the JCA, in key attributes and in the native library.
 */
enum KeyAlgorithm {
  AES("AES", KeyType.AES, "Aes", 256),
  DESEDE("DESede", KeyType.DESEDE, "TripleDes", 192),
  GENERIC_SECRET("GenericSecret", KeyType.GENERIC_SECRET, "GenericSecret", 256),
  HMAC_SHA1("HmacSHA1", KeyType.GENERIC_SECRET, "GenericSecret", 160),
  HMAC_SHA224("HmacSHA224", KeyType.GENERIC_SECRET, "GenericSecret", 224),
  HMAC_SHA256("HmacSHA256", KeyType.GENERIC_SECRET, "GenericSecret", 256),
  HMAC_SHA384("HmacSHA384", KeyType.GENERIC_SECRET, "GenericSecret", 384),
  HMAC_SHA512("HmacSHA512", KeyType.GENERIC_SECRET, "GenericSecret", 512),
  RSA("RSA", KeyType.RSA, "Rsa", 2048),
  EC("EC", KeyType.EC, "Ec", 256),
  ED25519("EdDSA", KeyType.EC, "Ec", 255),
  ML_DSA("ML-DSA", KeyType.MLDSA, "MlDsa", 0);

  final String jcaName;
  final KeyType keyType;
  final String nativeName;
  final int defaultBits;

  KeyAlgorithm(String jcaName, KeyType keyType, String nativeName, int defaultBits) {
    this.jcaName = jcaName;
    this.keyType = keyType;
    this.nativeName = nativeName;
    this.defaultBits = defaultBits;
  }

  static KeyAlgorithm named(String name) throws NoSuchAlgorithmException {
    for (KeyAlgorithm algorithm : values()) {
      if (algorithm.jcaName.equalsIgnoreCase(name) || algorithm.name().equalsIgnoreCase(name)) {
        return algorithm;
      }
    }
    throw new NoSuchAlgorithmException("Unsupported key algorithm: " + name);
  }

  static KeyAlgorithm of(Key key) throws InvalidKeyException {
    try {
      return named(key.getAlgorithm());
    } catch (NoSuchAlgorithmException e) {
      throw new InvalidKeyException(e.getMessage(), e);
    }
  }

  /** Returns the most general algorithm of a key type. */
  static KeyAlgorithm ofNativeName(String name) {
    return Stream.of(values())
        .filter(algorithm -> algorithm.nativeName.equals(name))
        .findFirst()
        .orElseThrow();
  }

  boolean isSecret() {
    return keyType == KeyType.AES || keyType == KeyType.DESEDE || keyType == KeyType.GENERIC_SECRET;
  }

  /** Returns the length in bytes of a secret key of this size, or throws if there is none. */
  int secretLength(int bits) {
    boolean valid =
        switch (this) {
          case AES -> bits == 128 || bits == 192 || bits == 256;
          case DESEDE -> bits == 168 || bits == 192;
          default -> bits > 0 && bits % Byte.SIZE == 0;
        };
    if (!valid) {
      throw new InvalidParameterException("Invalid size for " + jcaName + ": " + bits + " bits");
    }
    return (this == DESEDE ? defaultBits : bits) / Byte.SIZE;
  }
}
