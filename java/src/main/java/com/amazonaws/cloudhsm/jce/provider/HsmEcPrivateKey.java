package com.amazonaws.cloudhsm.jce.provider;

import java.math.BigInteger;
import java.security.interfaces.ECPrivateKey;
import java.security.spec.ECParameterSpec;

/** An EC private key in a cluster. */
final class HsmEcPrivateKey extends HsmPrivateKey implements ECPrivateKey {
  private static final long serialVersionUID = 1L;

  private static final StackWalker STACK =
      StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE);

  HsmEcPrivateKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  /**
   * Returns the curve, except to SunEC's signature.
   *
   * <p>JSSE names no provider, so the first one whose {@code initSign} succeeds gets the key. In
   * JDK 17, SunEC accepts any {@code ECPrivateKey}, and crashes on the null scalar only when it
   * signs. Its {@code initSign} does call this method, and the exception makes the JCA move on.
   */
  @Override
  public ECParameterSpec getParams() {
    if (!isExportable()
        && STACK.getCallerClass().getName().equals("sun.security.ec.ECDSASignature")) {
      throw new UnsupportedOperationException("SunEC cannot sign with a key in an HSM");
    }
    return info().curve().parameters;
  }

  @Override
  public BigInteger getS() {
    return extract(ECPrivateKey.class).map(ECPrivateKey::getS).orElse(null);
  }
}
