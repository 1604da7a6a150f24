package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.Key;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Map;
import javax.crypto.MacSpi;

/** HMAC or AES-CMAC. An HSM takes the whole message at once. */
final class HsmMac extends MacSpi {
  private final Cluster cluster;
  private final KeyAlgorithm keyAlgorithm;
  private final Object mechanism;
  private final int macLength;
  private final ByteQueue message = new ByteQueue();
  private HsmKey key;

  private HsmMac(Cluster cluster, KeyAlgorithm keyAlgorithm, Object mechanism, int macLength) {
    this.cluster = cluster;
    this.keyAlgorithm = keyAlgorithm;
    this.mechanism = mechanism;
    this.macLength = macLength;
  }

  static HsmMac hmac(Cluster cluster, Hash hash) {
    return new HsmMac(
        cluster, KeyAlgorithm.GENERIC_SECRET, Map.of("Hmac", hash.nativeName), hash.length);
  }

  static HsmMac cmac(Cluster cluster) {
    return new HsmMac(cluster, KeyAlgorithm.AES, "AesCmac", 16);
  }

  @Override
  protected int engineGetMacLength() {
    return macLength;
  }

  @Override
  protected void engineInit(Key key, AlgorithmParameterSpec parameters)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    if (parameters != null) {
      throw new InvalidAlgorithmParameterException("A MAC takes no parameters");
    }
    // HMAC takes an AES key, too.
    boolean isAes = HsmKey.of(cluster, key).info().algorithm() == KeyAlgorithm.AES;
    this.key = HsmKey.of(cluster, key, isAes ? KeyAlgorithm.AES : keyAlgorithm, KeyAttribute.SIGN);
    message.clear();
  }

  @Override
  protected void engineUpdate(byte input) {
    message.add(input);
  }

  @Override
  protected void engineUpdate(byte[] input, int offset, int length) {
    message.add(input, offset, length);
  }

  @Override
  protected byte[] engineDoFinal() {
    return cluster.sign(key, Map.of("Mac", mechanism), message.takeAll());
  }

  @Override
  protected void engineReset() {
    message.clear();
  }
}
