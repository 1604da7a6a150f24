package com.amazonaws.cloudhsm.jce.provider;

import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttribute;
import com.amazonaws.cloudhsm.jce.provider.attributes.KeyAttributesMap;
import com.amazonaws.cloudhsm.jce.provider.attributes.ObjectClassType;
import com.amazonaws.cloudhsm.jce.provider.spec.UnwrapKeySpec;
import java.security.AlgorithmParameters;
import java.security.InvalidAlgorithmParameterException;
import java.security.InvalidKeyException;
import java.security.InvalidParameterException;
import java.security.Key;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.security.spec.AlgorithmParameterSpec;
import java.security.spec.InvalidParameterSpecException;
import java.util.Arrays;
import javax.crypto.BadPaddingException;
import javax.crypto.Cipher;
import javax.crypto.CipherSpi;
import javax.crypto.IllegalBlockSizeException;
import javax.crypto.NoSuchPaddingException;
import javax.crypto.ShortBufferException;

/**
 * The part of {@link CipherSpi} that all ciphers share: initialization, buffering, wrapping and the
 * mapping of errors. By default, a cipher holds all input back until {@code doFinal}.
 */
abstract class HsmCipher extends CipherSpi {
  final Cluster cluster;
  final KeyAlgorithm keyAlgorithm;
  private final ByteQueue pending = new ByteQueue();
  private HsmKey key;
  private int opmode;
  private KeyAttributesMap unwrapAttributes;

  HsmCipher(Cluster cluster, KeyAlgorithm keyAlgorithm) {
    this.cluster = cluster;
    this.keyAlgorithm = keyAlgorithm;
  }

  /** Returns whether the cipher can encrypt and decrypt data. */
  boolean handlesData() {
    return true;
  }

  /** Returns whether the cipher can wrap and unwrap keys. */
  boolean handlesKeys() {
    return true;
  }

  /** Returns the class to which {@link AlgorithmParameters} are converted. */
  abstract Class<? extends AlgorithmParameterSpec> parameterType();

  /** Takes the parameters of {@code init}, which are null or of {@link #parameterType}. */
  abstract void setParameters(AlgorithmParameterSpec parameters, SecureRandom random)
      throws InvalidAlgorithmParameterException;

  /** Returns the native description of the algorithm, for data or for keys as the mode requires. */
  abstract Object mechanism();

  /** Returns an upper bound for the output of this much input. */
  abstract int outputSize(int inputSize);

  /**
   * Returns how many bytes of this much input {@link #process} can take before the end is known.
   */
  int processableSize(int inputSize) {
    return 0;
  }

  /** Transforms a part of the message into as many bytes. */
  byte[] process(byte[] part) {
    return part;
  }

  /**
   * Transforms the rest of the message. The call is repeated if the caller's buffer is too short.
   */
  byte[] finish(byte[] rest) {
    return isEncrypting()
        ? encrypted(cluster.encrypt(key, mechanism(), rest))
        : cluster.decrypt(key, mechanism(), rest);
  }

  /** Returns the bytes of a result of encrypting or wrapping. */
  byte[] encrypted(Cluster.Ciphertext ciphertext) {
    return ciphertext.bytes();
  }

  /** Returns the input for unwrapping these bytes. */
  Cluster.Ciphertext toUnwrap(byte[] wrapped) {
    return new Cluster.Ciphertext(wrapped, new byte[0]);
  }

  BadPaddingException badCiphertext(String reason) {
    return new BadPaddingException(reason);
  }

  /**
   * Returns the exception for input of a wrong length, which may all have come by {@code update}.
   */
  IllegalBlockSizeException badLength(RejectedException rejected, boolean isStreamed) {
    return rejected.as(IllegalBlockSizeException::new);
  }

  /** Starts a new message. */
  void reset() {
    pending.clear();
  }

  final HsmKey key() {
    return key;
  }

  final boolean isEncrypting() {
    return opmode == Cipher.ENCRYPT_MODE || opmode == Cipher.WRAP_MODE;
  }

  final boolean isForKeys() {
    return opmode == Cipher.WRAP_MODE || opmode == Cipher.UNWRAP_MODE;
  }

  @Override
  protected final void engineSetMode(String mode) throws NoSuchAlgorithmException {
    throw new NoSuchAlgorithmException("The mode is part of the transformation");
  }

  @Override
  protected final void engineSetPadding(String padding) throws NoSuchPaddingException {
    throw new NoSuchPaddingException("The padding is part of the transformation");
  }

  @Override
  protected final int engineGetKeySize(Key key) throws InvalidKeyException {
    return HsmKey.of(cluster, key).info().bits();
  }

  @Override
  protected final int engineGetOutputSize(int inputSize) {
    return outputSize(Math.addExact(pending.size(), inputSize));
  }

  @Override
  protected byte[] engineGetIV() {
    return null;
  }

  @Override
  protected AlgorithmParameters engineGetParameters() {
    return null;
  }

  @Override
  protected final void engineInit(int opmode, Key key, SecureRandom random)
      throws InvalidKeyException {
    try {
      engineInit(opmode, key, (AlgorithmParameterSpec) null, random);
    } catch (InvalidAlgorithmParameterException e) {
      throw new InvalidKeyException(e.getMessage(), e);
    }
  }

  @Override
  protected final void engineInit(
      int opmode, Key key, AlgorithmParameters parameters, SecureRandom random)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    try {
      engineInit(
          opmode,
          key,
          parameters == null ? null : parameters.getParameterSpec(parameterType()),
          random);
    } catch (InvalidParameterSpecException e) {
      throw new InvalidAlgorithmParameterException(e.getMessage(), e);
    }
  }

  @Override
  protected final void engineInit(
      int opmode, Key key, AlgorithmParameterSpec spec, SecureRandom random)
      throws InvalidKeyException, InvalidAlgorithmParameterException {
    this.opmode = opmode;
    KeyAttribute use =
        switch (opmode) {
          case Cipher.ENCRYPT_MODE -> KeyAttribute.ENCRYPT;
          case Cipher.DECRYPT_MODE -> KeyAttribute.DECRYPT;
          case Cipher.WRAP_MODE -> KeyAttribute.WRAP;
          default -> KeyAttribute.UNWRAP;
        };
    if (!(isForKeys() ? handlesKeys() : handlesData())) {
      throw new UnsupportedOperationException("This cipher does not support " + use + "_MODE");
    }
    this.key = HsmKey.of(cluster, key, keyAlgorithm, use);
    AlgorithmParameterSpec parameters = spec;
    unwrapAttributes = new KeyAttributesMap();
    if (opmode == Cipher.UNWRAP_MODE && spec instanceof UnwrapKeySpec unwrap) {
      parameters = unwrap.getParameters();
      unwrapAttributes = unwrap.getKeyAttributesMap();
    } else if (opmode == Cipher.UNWRAP_MODE && spec instanceof KeyAttributesMap attributes) {
      parameters = null;
      unwrapAttributes = attributes;
    }
    if (parameters != null && !parameterType().isInstance(parameters)) {
      throw new InvalidAlgorithmParameterException("Expected " + parameterType().getSimpleName());
    }
    setParameters(parameters, random);
    reset();
  }

  @Override
  protected final byte[] engineUpdate(byte[] input, int offset, int length) {
    int size = processableSize(pending.size() + length);
    if (size == 0) {
      pending.add(input, offset, length);
      return new byte[0];
    }
    byte[] all = pending.followedBy(input, offset, length);
    // If this throws, nothing has changed, and the caller can repeat the call.
    byte[] output = process(Arrays.copyOf(all, size));
    pending.clear();
    pending.add(all, size, all.length - size);
    return output;
  }

  @Override
  protected final int engineUpdate(
      byte[] input, int offset, int length, byte[] output, int outputOffset)
      throws ShortBufferException {
    requireSpace(output, outputOffset, processableSize(pending.size() + length));
    return copy(engineUpdate(input, offset, length), output, outputOffset);
  }

  @Override
  protected final byte[] engineDoFinal(byte[] input, int offset, int length)
      throws IllegalBlockSizeException, BadPaddingException {
    byte[] result = result(input, offset, length);
    reset();
    return result;
  }

  @Override
  protected final int engineDoFinal(
      byte[] input, int offset, int length, byte[] output, int outputOffset)
      throws ShortBufferException, IllegalBlockSizeException, BadPaddingException {
    byte[] result = result(input, offset, length);
    requireSpace(output, outputOffset, result.length);
    reset();
    return copy(result, output, outputOffset);
  }

  @Override
  protected final byte[] engineWrap(Key target) throws InvalidKeyException {
    try {
      return encrypted(cluster.wrap(key, mechanism(), HsmKey.of(cluster, target)));
    } catch (RejectedException e) {
      throw e.as(InvalidKeyException::new);
    } finally {
      reset();
    }
  }

  @Override
  protected final Key engineUnwrap(byte[] wrapped, String name, int type)
      throws InvalidKeyException, NoSuchAlgorithmException {
    KeyAlgorithm algorithm = KeyAlgorithm.named(name);
    if (type != (algorithm.isSecret() ? Cipher.SECRET_KEY : Cipher.PRIVATE_KEY)) {
      throw new InvalidKeyException("Expected the type of a secret or private key for " + name);
    }
    ObjectClassType objectClass =
        algorithm.isSecret() ? ObjectClassType.SECRET_KEY : ObjectClassType.PRIVATE_KEY;
    try {
      return cluster.unwrap(
          key,
          mechanism(),
          toUnwrap(wrapped),
          new Template(algorithm, objectClass, unwrapAttributes));
    } catch (InvalidParameterException e) {
      throw new InvalidKeyException(e.getMessage(), e);
    } catch (RejectedException e) {
      throw e.as(InvalidKeyException::new);
    } finally {
      reset();
    }
  }

  /** Returns the final output. A failure ends the message, so that it cannot leak into the next. */
  private byte[] result(byte[] input, int offset, int length)
      throws IllegalBlockSizeException, BadPaddingException {
    try {
      return finish(pending.followedBy(input, offset, length));
    } catch (RuntimeException e) {
      reset();
      if (e instanceof RejectedException rejected
          && rejected.kind() == RejectedException.Kind.DATA_LENGTH) {
        throw badLength(rejected, length == 0);
      }
      if (e instanceof RejectedException rejected
          && rejected.kind() == RejectedException.Kind.BAD_CIPHERTEXT) {
        throw rejected.as(this::badCiphertext);
      }
      throw e;
    }
  }

  private static void requireSpace(byte[] output, int offset, int needed)
      throws ShortBufferException {
    if (output.length - offset < needed) {
      throw new ShortBufferException("The output needs " + needed + " bytes");
    }
  }

  private static int copy(byte[] result, byte[] output, int offset) {
    System.arraycopy(result, 0, output, offset, result.length);
    return result.length;
  }
}
