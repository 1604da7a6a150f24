package com.amazonaws.cloudhsm.jce.jni.exception;

/** Thrown when the HSMs reject an operation, and the JCA has no checked exception for that. */
public class InternalException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public InternalException(String message) {
    super(message);
  }
}
