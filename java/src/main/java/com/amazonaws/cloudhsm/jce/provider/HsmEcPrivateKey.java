package com.amazonaws.cloudhsm.jce.provider;

import java.math.BigInteger;
import java.security.interfaces.ECPrivateKey;
import java.security.spec.ECParameterSpec;

/** An EC private key in a cluster. */
final class HsmEcPrivateKey extends HsmPrivateKey implements ECPrivateKey {
  private static final long serialVersionUID = 1L;

  /** How far up the stack SunEC can be: newer JDKs call through a utility class. */
  private static final int CALLER_DEPTH = 5;

  HsmEcPrivateKey(Cluster cluster, KeyInfo info) {
    super(cluster, info);
  }

  /**
   * Returns the curve, except to SunEC's signature.
   *
   * <p>JSSE names no provider, so the first one whose {@code initSign} succeeds gets the key. SunEC
   * accepts any {@code ECPrivateKey}, and crashes on the null scalar only when it signs. Its {@code
   * initSign} does call this method, and the exception makes the JCA move on.
   */
  @Override
  public ECParameterSpec getParams() {
    if (!isExportable() && isCalledBySunEc()) {
      throw new UnsupportedOperationException("SunEC cannot sign with a key in an HSM");
    }
    return info().curve().parameters;
  }

  @Override
  public BigInteger getS() {
    return extract(ECPrivateKey.class).map(ECPrivateKey::getS).orElse(null);
  }

  private static boolean isCalledBySunEc() {
    return StackWalker.getInstance()
        .walk(
            frames ->
                frames
                    .limit(CALLER_DEPTH)
                    .map(StackWalker.StackFrame::getClassName)
                    .anyMatch("sun.security.ec.ECDSASignature"::equals));
  }
}
