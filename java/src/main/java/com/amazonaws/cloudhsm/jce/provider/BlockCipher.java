package com.amazonaws.cloudhsm.jce.provider;

import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import javax.crypto.spec.IvParameterSpec;

/** AES or Triple DES in ECB, CBC or CTR mode, for messages of any length. */
final class BlockCipher extends HsmCipher {
  enum Mode {
    ECB,
    CBC,
    CTR
  }

  /** The constants have the JCA's names. */
  enum Padding {
    NoPadding,
    PKCS5Padding
  }

  /** The most input for one request: whole blocks, and within the limits of all HSM types. */
  private static final int CHUNK_SIZE = 16_000;

  private final Mode mode;
  private final Padding padding;
  private final int blockSize;
  private byte[] initialIv = new byte[0];

  /** The IV or the counter for the next block. */
  private byte[] chain = initialIv;

  BlockCipher(Cluster cluster, KeyAlgorithm algorithm, Mode mode, Padding padding) {
    super(cluster, algorithm);
    this.mode = mode;
    this.padding = padding;
    blockSize = algorithm == KeyAlgorithm.AES ? 16 : 8;
  }

  @Override
  boolean handlesKeys() {
    return false;
  }

  @Override
  Class<IvParameterSpec> parameterType() {
    return IvParameterSpec.class;
  }

  @Override
  void setParameters(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException {
    byte[] iv = new byte[mode == Mode.ECB ? 0 : blockSize];
    if (parameters instanceof IvParameterSpec spec && spec.getIV().length == iv.length) {
      iv = spec.getIV();
    } else if (parameters == null && (isEncrypting() || mode == Mode.ECB)) {
      if (iv.length > 0) {
        Objects.requireNonNullElseGet(random, SecureRandom::new).nextBytes(iv);
      }
    } else {
      throw new InvalidAlgorithmParameterException(
          mode + " needs an IV of " + iv.length + " bytes");
    }
    initialIv = iv;
  }

  @Override
  Object mechanism() {
    return mechanism(chain, padding);
  }

  @Override
  int outputSize(int inputSize) {
    boolean addsPadding = padding == Padding.PKCS5Padding && isEncrypting();
    return addsPadding ? Math.addExact(inputSize - inputSize % blockSize, blockSize) : inputSize;
  }

  @Override
  int processableSize(int inputSize) {
    // The last block of a ciphertext has the padding, so it must wait for doFinal.
    boolean removesPadding = padding == Padding.PKCS5Padding && !isEncrypting();
    int size = removesPadding ? Math.max(inputSize - 1, 0) : inputSize;
    return size - size % blockSize;
  }

  @Override
  byte[] process(byte[] part) {
    byte[] next = chain.clone();
    byte[] output = transform(part, next, Padding.NoPadding);
    chain = next;
    return output;
  }

  @Override
  byte[] finish(byte[] rest) {
    return transform(rest, chain.clone(), padding);
  }

  @Override
  void reset() {
    super.reset();
    chain = initialIv;
  }

  @Override
  protected int engineGetBlockSize() {
    return blockSize;
  }

  @Override
  protected byte[] engineGetIV() {
    return initialIv.length == 0 ? null : initialIv.clone();
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    return initialIv.length == 0
        ? null
        : Jdk.parameters(keyAlgorithm.jcaName, "SunJCE", new IvParameterSpec(initialIv));
  }

  /**
   * Transforms the input chunk by chunk, with this padding for the last one, and advances the IV.
   */
  private byte[] transform(byte[] input, byte[] iv, Padding lastPadding) {
    ByteQueue output = new ByteQueue();
    int start = 0;
    do {
      int end = start + Math.min(CHUNK_SIZE, input.length - start);
      byte[] chunk = Arrays.copyOfRange(input, start, end);
      Object mechanism = mechanism(iv, end == input.length ? lastPadding : Padding.NoPadding);
      byte[] result =
          isEncrypting()
              ? cluster.encrypt(key(), mechanism, chunk).bytes()
              : cluster.decrypt(key(), mechanism, chunk);
      advance(iv, isEncrypting() ? result : chunk);
      output.add(result, 0, result.length);
      start = end;
    } while (start < input.length);
    return output.takeAll();
  }

  /** Replaces an IV with the one that follows this ciphertext. */
  private void advance(byte[] iv, byte[] ciphertext) {
    if (mode == Mode.CBC && ciphertext.length >= blockSize) {
      System.arraycopy(ciphertext, ciphertext.length - blockSize, iv, 0, blockSize);
    } else if (mode == Mode.CTR) {
      int carry = ciphertext.length / blockSize;
      for (int i = blockSize - 1; i >= 0; i--) {
        carry += Byte.toUnsignedInt(iv[i]);
        iv[i] = (byte) carry;
        carry >>>= Byte.SIZE;
      }
    }
  }

  private Object mechanism(byte[] iv, Padding padding) {
    String name = keyAlgorithm.nativeName;
    String paddingName = padding == Padding.NoPadding ? "None" : "Pkcs7";
    return switch (mode) {
      case ECB -> Map.of(name + "Ecb", paddingName);
      case CBC -> Map.of(name + "Cbc", List.of(iv, paddingName));
      case CTR ->
          Map.of(name + "Ctr", Map.of("counter", iv, "counter_bits", blockSize * Byte.SIZE));
    };
  }
}
