package com.amazonaws.cloudhsm.jce.jni.exception;

/** Thrown when no HSM that could perform an operation responds. A later attempt may succeed. */
public class ProviderException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public ProviderException(String message) {
    super(message);
  }
}
