package com.amazonaws.cloudhsm.jce.provider;

import java.security.InvalidAlgorithmParameterException;
import java.security.MessageDigest;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.MGF1ParameterSpec;

/** A hash function that the HSMs support. */
enum Hash {
  SHA1(1, 20),
  SHA224(224, 28),
  SHA256(256, 32),
  SHA384(384, 48),
  SHA512(512, 64);

  final String jcaName;
  final String nativeName;
  final int length;

  Hash(int number, int length) {
    this.jcaName = "SHA-" + number;
    this.nativeName = "Sha" + number;
    this.length = length;
  }

  /** Returns the hash function of OAEP or PSS parameters. The HSMs use it for the mask, too. */
  static Hash withMask(String digest, String maskFunction, AlgorithmParameterSpec mask)
      throws InvalidAlgorithmParameterException {
    Hash hash = named(digest);
    if (!"MGF1".equalsIgnoreCase(maskFunction)
        || !(mask instanceof MGF1ParameterSpec mgf1)
        || named(mgf1.getDigestAlgorithm()) != hash) {
      throw new InvalidAlgorithmParameterException(
          "The mask function must be MGF1 with " + hash.jcaName);
    }
    return hash;
  }

  private static Hash named(String name) throws InvalidAlgorithmParameterException {
    for (Hash hash : values()) {
      if (hash.jcaName.equalsIgnoreCase(name) || hash.name().equalsIgnoreCase(name)) {
        return hash;
      }
    }
    throw new InvalidAlgorithmParameterException("Unsupported hash function: " + name);
  }

  MGF1ParameterSpec mask() {
    return new MGF1ParameterSpec(jcaName);
  }

  MessageDigest newDigest() {
    return Jdk.get(() -> MessageDigest.getInstance(jcaName, "SUN"));
  }
}
