package com.amazonaws.cloudhsm.jce.provider;

import java.io.IOException;
import java.io.NotSerializableException;
import java.io.ObjectOutputStream;
import java.security.SecureRandomSpi;
import java.util.Arrays;

/** Random bytes from an HSM. */
final class HsmSecureRandom extends SecureRandomSpi {
  private static final long serialVersionUID = 1L;

  private final transient Cluster cluster;

  HsmSecureRandom(Cluster cluster) {
    this.cluster = cluster;
  }

  @Override
  protected void engineSetSeed(byte[] seed) {
    // An HSM seeds itself.
  }

  @Override
  protected void engineNextBytes(byte[] bytes) {
    byte[] random = cluster.random(bytes.length);
    System.arraycopy(random, 0, bytes, 0, bytes.length);
    Arrays.fill(random, (byte) 0);
  }

  @Override
  protected byte[] engineGenerateSeed(int length) {
    return cluster.random(length);
  }

  private void writeObject(ObjectOutputStream out) throws IOException {
    throw new NotSerializableException("An HSM's random generator cannot be serialized");
  }
}
