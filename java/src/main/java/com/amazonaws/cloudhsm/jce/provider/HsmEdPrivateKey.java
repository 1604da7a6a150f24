package com.amazonaws.cloudhsm.jce.provider;

import java.security.interfaces.EdECPrivateKey;
import java.security.spec.NamedParameterSpec;
import java.util.Optional;

/** An Ed25519 private key in a cluster. */
final class HsmEdPrivateKey extends HsmPrivateKey implements EdECPrivateKey {
  private static final long serialVersionUID = 1L;

  HsmEdPrivateKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public NamedParameterSpec getParams() {
    return NamedParameterSpec.ED25519;
  }

  @Override
  public Optional<byte[]> getBytes() {
    return extract(EdECPrivateKey.class).flatMap(EdECPrivateKey::getBytes);
  }
}
