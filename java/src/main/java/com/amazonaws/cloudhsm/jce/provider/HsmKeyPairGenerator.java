package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.jni.MldsaAlgorithm;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyPairAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.math.BigInteger;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidParameterException;
import java.security.KeyPair;
import java.security.KeyPairGeneratorSpi;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.RSAKeyGenParameterSpec;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;

/** Generates key pairs in an HSM, which uses its own source of randomness. */
final class HsmKeyPairGenerator extends KeyPairGeneratorSpi {
  private static final Object ED25519 = Map.of("Ec", "Ed25519");

  private final Cluster cluster;
  private final KeyAlgorithm algorithm;
  private Object spec;
  private Template publicTemplate;
  private Template privateTemplate;

  HsmKeyPairGenerator(Cluster cluster, KeyAlgorithm algorithm) {
    this.cluster = cluster;
    this.algorithm = algorithm;
    initialize(new KeyPairAttributesMap());
  }

  @Override
  public void initialize(int bits, SecureRandom random) {
    if (algorithm == KeyAlgorithm.RSA) {
      initialize(rsa(bits, RSAKeyGenParameterSpec.F4), new KeyPairAttributesMap());
    } else if (algorithm == KeyAlgorithm.EC) {
      initialize(ec(Curve.ofSize(bits)), new KeyPairAttributesMap());
    } else if (algorithm == KeyAlgorithm.ED25519 && (bits == 255 || bits == 256)) {
      initialize(ED25519, new KeyPairAttributesMap());
    } else {
      throw new InvalidParameterException(
          "Invalid size for " + algorithm.jcaName + ": " + bits + " bits");
    }
  }

  @Override
  public void initialize(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    try {
      if (parameters instanceof KeyPairAttributesMap attributes) {
        initialize(attributes);
      } else {
        initialize(specOf(parameters), new KeyPairAttributesMap());
      }
    } catch (InvalidParameterException e) {
      throw new InvalidAlgorithmParameterException(e.getMessage(), e);
    }
  }

  @Override
  public KeyPair generateKeyPair() {
    return cluster.generateKeyPair(spec, publicTemplate, privateTemplate);
  }

  private void initialize(KeyPairAttributesMap attributes) {
    KeyAttributesMap shape = attributes.getPublic();
    Object spec =
        switch (algorithm) {
          case RSA ->
              rsa(
                  shape.get(KeyAttribute.MODULUS_BITS) instanceof Integer bits
                      ? bits
                      : algorithm.defaultBits,
                  shape.get(KeyAttribute.PUBLIC_EXPONENT) instanceof byte[] exponent
                      ? new BigInteger(1, exponent)
                      : RSAKeyGenParameterSpec.F4);
          case EC ->
              ec(
                  Curve.of(
                      Objects.requireNonNullElse(
                          shape.get(KeyAttribute.EC_PARAMS), Curve.P256.oid())));
          case ED25519 -> ED25519;
          default -> mlDsa(attributes);
        };
    initialize(spec, attributes);
  }

  private void initialize(Object spec, KeyPairAttributesMap attributes) {
    publicTemplate = new Template(algorithm, ObjectClassType.PUBLIC_KEY, attributes.getPublic());
    privateTemplate = new Template(algorithm, ObjectClassType.PRIVATE_KEY, attributes.getPrivate());
    this.spec = spec;
  }

  /** Returns the native description of the pair that the JDK's parameters ask for. */
  private Object specOf(AlgorithmParameterSpec parameters) {
    String name =
        parameters instanceof NamedParameterSpec named ? named.getName().replace("-", "") : "";
    if (algorithm == KeyAlgorithm.RSA && parameters instanceof RSAKeyGenParameterSpec rsa) {
      return rsa(rsa.getKeysize(), rsa.getPublicExponent());
    }
    if (algorithm == KeyAlgorithm.EC) {
      return ec(Curve.of(parameters));
    }
    if (algorithm == KeyAlgorithm.ED25519 && name.equalsIgnoreCase("Ed25519")) {
      return ED25519;
    }
    for (MldsaAlgorithm set : MldsaAlgorithm.values()) {
      if (algorithm == KeyAlgorithm.ML_DSA && name.equalsIgnoreCase(set.name())) {
        return Map.of("MlDsa", set.name());
      }
    }
    throw new InvalidParameterException("Unsupported parameters for " + algorithm.jcaName);
  }

  private static Object rsa(int bits, BigInteger exponent) {
    if (bits < 2048 || bits > 4096 || bits % 256 != 0) {
      throw new InvalidParameterException(
          "An RSA key must have 2048 to 4096 bits, in steps of 256");
    }
    if (exponent.compareTo(RSAKeyGenParameterSpec.F4) < 0
        || exponent.bitLength() > 31
        || !exponent.testBit(0)) {
      throw new InvalidParameterException(
          "The public exponent must be odd, from 65537 to 2^31 - 1");
    }
    return Map.of("RsaWithExponent", Map.of("bits", bits, "exponent", exponent.intValue()));
  }

  private static Object ec(Optional<Curve> curve) {
    return Map.of(
        "Ec", curve.orElseThrow(() -> new InvalidParameterException("Unsupported curve")).name());
  }

  private static Object mlDsa(KeyPairAttributesMap attributes) {
    List<Object> sets =
        Stream.of(attributes.getPublic(), attributes.getPrivate())
            .map(half -> half.get(KeyAttribute.MLDSA_ALGORITHM))
            .filter(Objects::nonNull)
            .distinct()
            .toList();
    if (sets.size() > 1) {
      throw new InvalidParameterException("MLDSA_ALGORITHM differs between the two keys");
    }
    return Map.of("MlDsa", (sets.isEmpty() ? MldsaAlgorithm.MlDsa65 : sets.get(0)).toString());
  }
}
