package com.amazonaws.cloudhsm.jce.provider;

import java.security.PublicKey;

/** A public key in a cluster. */
class HsmPublicKey extends HsmKey implements PublicKey {
  private static final long serialVersionUID = 1L;

  HsmPublicKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public String getFormat() {
    return "X.509";
  }

  @Override
  public byte[] getEncoded() {
    return info().publicKey();
  }
}
