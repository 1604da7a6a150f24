package com.amazonaws.cloudhsm.jce.jni.exception;

/**
 * Thrown when a key's attributes forbid an operation. If {@code init} already fails for that
 * reason, this is the cause of its {@link java.security.InvalidKeyException}.
 */
public class KeyUsageException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public KeyUsageException(String message) {
    super(message);
  }
}
