package com.amazonaws.cloudhsm.jce.provider;

import java.security.interfaces.EdECPublicKey;
import java.security.spec.EdECPoint;
import java.security.spec.KeySpec;
import java.security.spec.NamedParameterSpec;
import java.security.spec.X509EncodedKeySpec;

/** An Ed25519 public key in a cluster. */
final class HsmEdPublicKey extends HsmPublicKey implements EdECPublicKey {
  private static final long serialVersionUID = 1L;

  HsmEdPublicKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public NamedParameterSpec getParams() {
    return NamedParameterSpec.ED25519;
  }

  @Override
  public EdECPoint getPoint() {
    KeySpec spec = new X509EncodedKeySpec(getEncoded());
    return ((EdECPublicKey)
            Jdk.get(() -> Jdk.keyFactory(KeyAlgorithm.ED25519).generatePublic(spec)))
        .getPoint();
  }
}
