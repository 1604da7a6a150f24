package com.amazonaws.cloudhsm.jce.provider;

import java.security.MessageDigest;
import java.security.MessageDigestSpi;

/** A hash function, which the JDK computes. */
final class LocalMessageDigest extends MessageDigestSpi implements Cloneable {
  private final MessageDigest digest;

  LocalMessageDigest(MessageDigest digest) {
    this.digest = digest;
  }

  @Override
  protected int engineGetDigestLength() {
    return digest.getDigestLength();
  }

  @Override
  protected void engineUpdate(byte input) {
    digest.update(input);
  }

  @Override
  protected void engineUpdate(byte[] input, int offset, int length) {
    digest.update(input, offset, length);
  }

  @Override
  protected byte[] engineDigest() {
    return digest.digest();
  }

  @Override
  protected void engineReset() {
    digest.reset();
  }

  @Override
  public Object clone() throws CloneNotSupportedException {
    return new LocalMessageDigest((MessageDigest) digest.clone());
  }
}
