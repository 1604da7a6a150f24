package com.amazonaws.cloudhsm.jce.provider;

import java.math.BigInteger;
import java.security.interfaces.RSAPrivateCrtKey;
import java.util.function.Function;

/**
 * An RSA private key in a cluster. The JDK's providers reject a CRT key with null parts at init, so
 * callers that name no provider, such as JSSE, end up with this one.
 */
final class HsmRsaPrivateKey extends HsmPrivateKey implements RSAPrivateCrtKey {
  private static final long serialVersionUID = 1L;

  HsmRsaPrivateKey(Cluster cluster, KeyInfo info) {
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

  @Override
  public BigInteger getPrivateExponent() {
    return secret(RSAPrivateCrtKey::getPrivateExponent);
  }

  @Override
  public BigInteger getPrimeP() {
    return secret(RSAPrivateCrtKey::getPrimeP);
  }

  @Override
  public BigInteger getPrimeQ() {
    return secret(RSAPrivateCrtKey::getPrimeQ);
  }

  @Override
  public BigInteger getPrimeExponentP() {
    return secret(RSAPrivateCrtKey::getPrimeExponentP);
  }

  @Override
  public BigInteger getPrimeExponentQ() {
    return secret(RSAPrivateCrtKey::getPrimeExponentQ);
  }

  @Override
  public BigInteger getCrtCoefficient() {
    return secret(RSAPrivateCrtKey::getCrtCoefficient);
  }

  private BigInteger secret(Function<RSAPrivateCrtKey, BigInteger> part) {
    return extract(RSAPrivateCrtKey.class).map(part).orElse(null);
  }
}
