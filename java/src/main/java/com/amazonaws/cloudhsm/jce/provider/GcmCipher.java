package com.amazonaws.cloudhsm.jce.provider;

import java.nio.ByteBuffer;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Map;
import javax.crypto.AEADBadTagException;
import javax.crypto.BadPaddingException;
import javax.crypto.IllegalBlockSizeException;
import javax.crypto.spec.GCMParameterSpec;

/**
 * AES-GCM. For encryption, the HSM generates the IV: one in the parameters is ignored, and {@code
 * getIV} returns the real one after {@code doFinal} or {@code wrap}.
 */
final class GcmCipher extends HsmCipher {
  private static final int IV_SIZE = 12;
  private static final int TAG_SIZE = 16;

  private final ByteQueue aad = new ByteQueue();
  private byte[] iv;

  GcmCipher(Cluster cluster) {
    super(cluster, KeyAlgorithm.AES);
  }

  @Override
  Class<GCMParameterSpec> parameterType() {
    return GCMParameterSpec.class;
  }

  @Override
  void setParameters(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    GCMParameterSpec gcm = (GCMParameterSpec) parameters;
    if (gcm != null && gcm.getTLen() != TAG_SIZE * Byte.SIZE) {
      throw new InvalidAlgorithmParameterException("The tag must have 128 bits");
    }
    if (!isEncrypting() && (gcm == null || gcm.getIV().length != IV_SIZE)) {
      throw new InvalidAlgorithmParameterException("Decryption needs an IV of 12 bytes");
    }
    iv = isEncrypting() ? null : gcm.getIV();
  }

  @Override
  Object mechanism() {
    Object gcm = Map.of("aad", aad.toByteArray(), "tag", TAG_SIZE);
    if (isForKeys()) {
      return Map.of("AesGcm", gcm);
    }
    return Map.of("AesGcm", isEncrypting() ? Map.of("gcm", gcm) : Map.of("gcm", gcm, "iv", iv));
  }

  @Override
  int outputSize(int inputSize) {
    return isEncrypting() ? Math.addExact(inputSize, TAG_SIZE) : Math.max(inputSize - TAG_SIZE, 0);
  }

  @Override
  byte[] finish(byte[] rest) {
    if (!isEncrypting() && rest.length < TAG_SIZE) {
      throw new RejectedException(RejectedException.Kind.BAD_CIPHERTEXT, "The tag is incomplete");
    }
    return super.finish(rest);
  }

  @Override
  byte[] encrypted(Cluster.Ciphertext ciphertext) {
    iv = ciphertext.iv();
    return ciphertext.bytes();
  }

  @Override
  Cluster.Ciphertext toUnwrap(byte[] wrapped) {
    return new Cluster.Ciphertext(wrapped, iv);
  }

  @Override
  BadPaddingException badCiphertext(String reason) {
    return new AEADBadTagException("Tag mismatch");
  }

  /**
   * {@code CipherOutputStream.close} discards a checked exception, and would leave an empty file
   * where the JDK's cipher succeeds. So a message that came in parts gets an unchecked one.
   */
  @Override
  IllegalBlockSizeException badLength(RejectedException rejected, boolean isStreamed) {
    RejectedException tooLong =
        new RejectedException(
            rejected.kind(),
            "AES-GCM takes about 16,000 bytes; split the data, or use AES/CTR: "
                + rejected.reason());
    if (isStreamed) {
      throw tooLong;
    }
    return super.badLength(tooLong, false);
  }

  @Override
  void reset() {
    super.reset();
    aad.clear();
  }

  @Override
  protected void engineUpdateAAD(byte[] input, int offset, int length) {
    aad.add(input, offset, length);
  }

  @Override
  protected void engineUpdateAAD(ByteBuffer input) {
    while (input.hasRemaining()) {
      aad.add(input.get());
    }
  }

  @Override
  protected int engineGetBlockSize() {
    return 16;
  }

  @Override
  protected byte[] engineGetIV() {
    return iv == null ? null : iv.clone();
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    return iv == null
        ? null
        : Jdk.parameters("GCM", "SunJCE", new GCMParameterSpec(TAG_SIZE * Byte.SIZE, iv));
  }
}
