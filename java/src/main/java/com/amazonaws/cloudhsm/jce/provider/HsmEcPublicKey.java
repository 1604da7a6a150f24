package com.amazonaws.cloudhsm.jce.provider;

import java.security.interfaces.ECPublicKey;
import java.security.spec.ECParameterSpec;
import java.security.spec.ECPoint;

/** An EC public key in a cluster. */
final class HsmEcPublicKey extends HsmPublicKey implements ECPublicKey {
  private static final long serialVersionUID = 1L;

  HsmEcPublicKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public ECParameterSpec getParams() {
    return info().curve().parameters;
  }

  @Override
  public ECPoint getW() {
    return info().point();
  }
}
