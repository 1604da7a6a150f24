package com.amazonaws.cloudhsm.jce.jni.exception;

/** Thrown when the value of a key attribute has the wrong type. */
public class AddAttributeException extends Exception {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public AddAttributeException(String message) {
    super(message);
  }
}
