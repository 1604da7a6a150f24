package com.amazonaws.cloudhsm.jce.jni.exception;

/** Thrown when the provider cannot read its configuration or reach its cluster. */
public class ProviderInitializationException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public ProviderInitializationException(String message) {
    super(message);
  }
}
