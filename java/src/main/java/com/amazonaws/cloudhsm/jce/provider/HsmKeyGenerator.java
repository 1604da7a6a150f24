package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidParameterException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Map;
import javax.crypto.KeyGeneratorSpi;
import javax.crypto.SecretKey;

/** Generates secret keys in an HSM, which uses its own source of randomness. */
final class HsmKeyGenerator extends KeyGeneratorSpi {
  private final Cluster cluster;
  private final KeyAlgorithm algorithm;
  private int length;
  private Template template;

  HsmKeyGenerator(Cluster cluster, KeyAlgorithm algorithm) {
    this.cluster = cluster;
    this.algorithm = algorithm;
    engineInit(null);
  }

  @Override
  protected void engineInit(SecureRandom random) {
    engineInit(algorithm.defaultBits, random);
  }

  @Override
  protected void engineInit(int bits, SecureRandom random) {
    length = algorithm.secretLength(bits);
    template = new Template(algorithm, ObjectClassType.SECRET_KEY);
  }

  @Override
  protected void engineInit(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    if (!(parameters instanceof KeyAttributesMap attributes)) {
      throw new InvalidAlgorithmParameterException("Expected a KeyAttributesMap");
    }
    try {
      length = Template.secretLength(algorithm, attributes);
      template = new Template(algorithm, ObjectClassType.SECRET_KEY, attributes);
    } catch (InvalidParameterException e) {
      throw new InvalidAlgorithmParameterException(e.getMessage(), e);
    }
  }

  @Override
  protected SecretKey engineGenerateKey() {
    Object spec =
        algorithm == KeyAlgorithm.DESEDE
            ? algorithm.nativeName
            : Map.of(algorithm.nativeName, Map.of("bytes", length));
    return cluster.generateKey(spec, template);
  }
}
