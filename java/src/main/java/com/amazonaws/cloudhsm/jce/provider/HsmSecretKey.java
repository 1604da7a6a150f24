package com.amazonaws.cloudhsm.jce.provider;

import javax.crypto.SecretKey;

/** A symmetric key in a cluster. */
final class HsmSecretKey extends HsmKey implements SecretKey {
  private static final long serialVersionUID = 1L;

  private final String algorithm;

  HsmSecretKey(Cluster cluster, KeyInfo info, String algorithm) {
    super(cluster, info);
    this.algorithm = algorithm;
  }

  @Override
  public String getAlgorithm() {
    return algorithm;
  }

  @Override
  public String getFormat() {
    return isExportable() ? "RAW" : null;
  }

  @Override
  public byte[] getEncoded() {
    return export();
  }
}
