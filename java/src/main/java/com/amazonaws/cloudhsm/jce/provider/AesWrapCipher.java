package com.amazonaws.cloudhsm.jce.provider;

import java.security.InvalidAlgorithmParameterException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.HexFormat;
import javax.crypto.spec.IvParameterSpec;

/** AES key wrap. The HSMs use only the default IV. */
final class AesWrapCipher extends HsmCipher {
  /** The constants have the JCA's names. */
  enum Padding {
    /** RFC 3394. */
    NoPadding("AesWrap", "a6a6a6a6a6a6a6a6"),
    /** RFC 3394, after padding to a multiple of 8 bytes. */
    PKCS5Padding("AesWrapPkcs5", "a6a6a6a6a6a6a6a6"),
    /** RFC 5649. */
    ZeroPadding("AesWrapPad", "a65959a6");

    private final String nativeName;
    private final String defaultIv;

    Padding(String nativeName, String defaultIv) {
      this.nativeName = nativeName;
      this.defaultIv = defaultIv;
    }
  }

  private static final int BLOCK_SIZE = 8;

  private final Padding padding;

  AesWrapCipher(Cluster cluster, Padding padding) {
    super(cluster, KeyAlgorithm.AES);
    this.padding = padding;
  }

  @Override
  boolean handlesData() {
    return false;
  }

  @Override
  Class<IvParameterSpec> parameterType() {
    return IvParameterSpec.class;
  }

  @Override
  void setParameters(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    if (parameters instanceof IvParameterSpec spec
        && !HexFormat.of().formatHex(spec.getIV()).equals(padding.defaultIv)) {
      throw new InvalidAlgorithmParameterException(
          "The IV must be the default, " + padding.defaultIv);
    }
  }

  @Override
  Object mechanism() {
    return padding.nativeName;
  }

  @Override
  int outputSize(int inputSize) {
    return Math.addExact(inputSize, 2 * BLOCK_SIZE);
  }

  @Override
  protected int engineGetBlockSize() {
    return BLOCK_SIZE;
  }
}
