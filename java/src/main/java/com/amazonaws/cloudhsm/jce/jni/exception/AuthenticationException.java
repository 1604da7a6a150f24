package com.amazonaws.cloudhsm.jce.jni.exception;

/** Thrown when an operation needs a login and there is none. */
public class AuthenticationException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final AuthenticationExceptionCause reason;

  /** Creates an exception with a reason and a detail message. */
  public AuthenticationException(AuthenticationExceptionCause reason, String message) {
    super(message);
    this.reason = reason;
  }

  /** Returns the reason. */
  public AuthenticationExceptionCause getCloudHsmExceptionCause() {
    return reason;
  }
}
