package com.amazonaws.cloudhsm.jce.provider;

import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Map;
import java.util.Objects;
import javax.crypto.spec.OAEPParameterSpec;
import javax.crypto.spec.PSource;

/**
 * RSA encryption and key wrapping. Unlike in the JDK, OAEP's mask always uses OAEP's own hash
 * function.
 */
final class RsaCipher extends HsmCipher {
  enum Scheme {
    RAW,
    PKCS1,
    OAEP,
    /** A temporary AES key wraps the key by RFC 5649, and is itself wrapped with OAEP. */
    RSA_AES
  }

  private final Scheme scheme;

  /** The hash function in the transformation's name, or null. */
  private final Hash namedHash;

  private Hash hash;

  RsaCipher(Cluster cluster, Scheme scheme, Hash namedHash) {
    super(cluster, KeyAlgorithm.RSA);
    this.scheme = scheme;
    this.namedHash = namedHash;
    hash = defaultHash();
  }

  @Override
  boolean handlesData() {
    return scheme != Scheme.RSA_AES;
  }

  @Override
  boolean handlesKeys() {
    return scheme != Scheme.RAW;
  }

  @Override
  Class<OAEPParameterSpec> parameterType() {
    return OAEPParameterSpec.class;
  }

  @Override
  void setParameters(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    if (!(parameters instanceof OAEPParameterSpec oaep)) {
      hash = defaultHash();
      return;
    }
    if (!usesOaep()) {
      throw new InvalidAlgorithmParameterException("This padding takes no parameters");
    }
    hash =
        Hash.withMask(oaep.getDigestAlgorithm(), oaep.getMGFAlgorithm(), oaep.getMGFParameters());
    if (namedHash != null && hash != namedHash) {
      throw new InvalidAlgorithmParameterException(
          "The hash function must be " + namedHash.jcaName);
    }
    if (!(oaep.getPSource() instanceof PSource.PSpecified label) || label.getValue().length > 0) {
      throw new InvalidAlgorithmParameterException("The OAEP label must be empty");
    }
  }

  @Override
  Object mechanism() {
    return switch (scheme) {
      case RAW -> "RsaRaw";
      case PKCS1 -> "RsaPkcs";
      case OAEP -> Map.of("RsaOaep", hash.nativeName);
      case RSA_AES -> Map.of("RsaAes", hash.nativeName);
    };
  }

  @Override
  int outputSize(int inputSize) {
    int modulusSize = (key().info().bits() + 7) / Byte.SIZE;
    return scheme == Scheme.RSA_AES ? Math.addExact(inputSize, modulusSize + 16) : modulusSize;
  }

  @Override
  protected int engineGetBlockSize() {
    return 0;
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    return usesOaep()
        ? Jdk.parameters(
            "OAEP",
            "SunJCE",
            new OAEPParameterSpec(hash.jcaName, "MGF1", hash.mask(), PSource.PSpecified.DEFAULT))
        : null;
  }

  private Hash defaultHash() {
    return Objects.requireNonNullElse(namedHash, Hash.SHA1);
  }

  private boolean usesOaep() {
    return scheme == Scheme.OAEP || scheme == Scheme.RSA_AES;
  }
}
