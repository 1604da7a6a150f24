package com.amazonaws.cloudhsm.jce.provider;

import java.math.BigInteger;
import java.security.interfaces.RSAPublicKey;

/** An RSA public key in a cluster. */
final class HsmRsaPublicKey extends HsmPublicKey implements RSAPublicKey {
  private static final long serialVersionUID = 1L;

  HsmRsaPublicKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  @Override
  public BigInteger getModulus() {
    return info().modulus();
  }

  @Override
  public BigInteger getPublicExponent() {
    return info().publicExponent();
  }
}
