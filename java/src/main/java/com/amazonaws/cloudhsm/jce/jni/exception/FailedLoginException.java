package com.amazonaws.cloudhsm.jce.jni.exception;

import javax.security.auth.login.LoginException;

/** Thrown when the user name or the password is wrong. */
public class FailedLoginException extends LoginException {
  private static final long serialVersionUID = 1L;

  /** Creates an exception with a detail message. */
  public FailedLoginException(String message) {
    super(message);
  }
}
